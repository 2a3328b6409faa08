"""Names of the files in report folders, as patterns that commands claim before they run."""

#: Files that state a result. They are removed first, so that they are never out of date.
EXPERIMENT_VERDICTS = ("report.html", "report.json")
SURVEY_VERDICTS = ("survey.html", "survey.json")
STUDY_PAGE = "report.html"

FINDINGS = "finding-[0-9]*.yaml"

SINGLE_RUN = (*EXPERIMENT_VERDICTS, "run.html", "repetition.json")
MANY_SEEDS = (*EXPERIMENT_VERDICTS, "runs/*/seed-*/picture.json", "runs/*/seed-*/picture.bin")
SURVEY = (*SURVEY_VERDICTS, FINDINGS)
POLICY_STUDY = (STUDY_PAGE, "policies.csv", "course.csv")
OVERVIEW = ("clusters.csv", "datastores.csv")
LOSSES = ("losses.csv", "cluster-losses.csv", "left-out.csv", "pool-losses.csv")
RELOCATION = (STUDY_PAGE, "moved-vms.csv", "waves.csv", "after.yaml", "after-traces/*")
