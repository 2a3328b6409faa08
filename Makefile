# Everything runs in .venv, made on first use from the index that pip is set up for.
# It gets the Python of .python-version from PYTHON=..., from PATH, or else through uv.
BIN := .venv/bin

# Tests start hundreds of processes; without stored bytecode, each compiles all modules again.
unexport PYTHONDONTWRITEBYTECODE

.PHONY: demo test test-long test-nightly test-windows test-kubernetes test-times coverage check lint benchmark protos references docs clean

define install
	@echo "Preparing .venv. This happens once, and again when the dependencies change."
	@./scripts/make-venv.sh .venv
	@echo "Installing $(2) ..."
	$(BIN)/pip install --quiet --disable-pip-version-check --constraint constraints.txt --editable '$(1)'
endef

collect = $(BIN)/python -m pytest --collect-only -p no:cacheprovider >/dev/null

# What runs a datacenter takes half as long to install as what the project is developed with.
.venv/running: pyproject.toml constraints.txt
	$(call install,.,the emulator and its dependencies; this takes about a minute)
	@touch $@

.venv/installed: pyproject.toml constraints.txt
	$(call install,.[dev],the emulator and the tools for its tests; this takes about two minutes)
	@echo "Compiling the tests and the code that they import; this takes about a minute ..."
	@# Bytecode of all tests and of what they import; else each worker would compile all of it.
	@$(collect) tests/cluster & $(collect) tests --ignore tests/cluster; wait
	@touch .venv/running $@
	@echo ".venv is ready."

# The project is not installed again, so this can run beside a datacenter.
.venv/documenting: .venv/running
	$(BIN)/pip install --quiet --disable-pip-version-check --constraint constraints.txt zensical
	@touch $@

demo: .venv/running
	@$(BIN)/fusion demo
	@echo "In a clone, run 'source .venv/bin/activate' first."

# docs/internals/test-suites.md says which tests each suite has, and explains PART and MINUTES.
suite = $(BIN)/python -m tests.support.suites $(if $(PART),--part '$(PART)')

test: .venv/installed
	@$(suite) short

test-long: .venv/installed
	@$(suite) long

test-nightly: .venv/installed
	@$(suite) nightly $(if $(MINUTES),--minutes '$(MINUTES)')

# The README's commands in a Windows build of Python, under Wine. TESTS=tests/systems runs all.
test-windows: .venv/installed
	@./scripts/wine/test.sh $(if $(filter command line,$(origin TESTS)),$(TESTS))

# A Kubernetes of its own, as root; or CONTEXT=NAME IMAGE=REPOSITORY:TAG.
# See docs/internals/launched-runs.md.
test-kubernetes:
	@./scripts/kubernetes/test.sh

# For a release: records the times by which the tests are divided. TESTS=PATH measures only these.
TESTS := tests
test-times: .venv/installed
	$(BIN)/python -m pytest $(TESTS) -m "nightly or not nightly" --record-times -n auto --dist loadfile

# Lists the lines that no test without a launch reaches. Measuring makes tests three times as slow.
coverage: .venv/installed
	$(BIN)/python -m pytest $(TESTS) -m "not live" -n auto --dist worksteal --timeout 1800 \
		--cov --cov-report term --cov-report html:test-results/coverage

lint: .venv/installed
	$(BIN)/ruff check .
	$(BIN)/ruff format --check .
	./scripts/check-protos.sh
	./scripts/check-page.sh
	$(BIN)/mypy
	$(BIN)/python scripts/check_systems.py
	$(BIN)/lint-imports

check: lint test test-long

benchmark: .venv/installed
	$(BIN)/python -m pytest tests/benchmarks -s --benchmarks

protos:
	./scripts/generate-protos.sh

# Writes all pages and files that are generated from the code; tests fail while one is outdated.
references: .venv/installed
	@for script in scripts/write_*.py; do echo $$script; $(BIN)/python $$script || exit; done

docs: .venv/documenting
	$(BIN)/python scripts/site/build.py

clean:
	rm -rf .venv .venv-codegen .uv
