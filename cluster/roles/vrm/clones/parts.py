"""Parts for clones and templates, for their services and for other capabilities."""

from __future__ import annotations

from dataclasses import dataclass

from cluster.roles.vrm.clones.clones import Clones
from cluster.roles.vrm.clones.images import Images
from cluster.roles.vrm.clones.template_log import TemplateLog
from cluster.roles.vrm.clones.templates import Templates


@dataclass(frozen=True, slots=True)
class CloneParts:
    """Parts that carry out orders, and the protection of images that clones need."""

    clones: Clones
    templates: Templates
    template_log: TemplateLog
    images: Images
