"""Charts for reports, written as HTML and SVG text.

A report is one file without external resources, so its charts are drawn here and embedded in the
page. The modules get plain values and labels, whichever tool they come from. Start with
``elements``, which builds and escapes the markup; ``plots``, ``lanes`` and ``histograms`` are the
kinds of charts.
"""
