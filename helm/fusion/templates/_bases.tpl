{{/* The datacenter file and its bases, and the settings of all of them that the chart needs. */}}

{{/* A datacenter file as YAML; argument: a list of its text or map, and the name of its value. */}}
{{- define "fusion.parsed" -}}
{{- $file := first . -}}
{{- if kindIs "string" $file -}}
{{- $file = fromYaml $file -}}
{{- if and (hasKey $file "Error") (not (hasKey $file "hosts")) -}}
{{- fail (printf "%s: this is not a YAML map (%s); docs/reference/datacenter-file.md describes the format" (last .) $file.Error) -}}
{{- end -}}
{{- end -}}
{{- toYaml $file -}}
{{- end }}

{{/*
The list `files` as YAML: the datacenter file, then its bases. Each names the next one as the pod has
it, whatever path it had before.
*/}}
{{- define "fusion.files" -}}
{{- $given := prepend (.Values.bases | default list) .Values.datacenter -}}
{{- $scenarios := .Files.Get "files/scenarios.yaml" | fromYaml -}}
{{- $files := list -}}
{{- range $row, $written := $given -}}
{{- $value := eq $row 0 | ternary "datacenter" (printf "bases[%d]" (sub $row 1)) -}}
{{- $file := include "fusion.parsed" (list $written $value) | fromYaml -}}
{{- $base := $file.base | default "" | toString -}}
{{- $namesFile := and $base (not (hasKey $scenarios $base)) -}}
{{- $isLast := eq (add1 $row) (len $given) -}}
{{- if and $namesFile $isLast -}}
{{- fail (printf "%s: its base %s is not a packaged scenario; add --set-file 'bases[%d]=%s'" $value $base $row $base) -}}
{{- else if and (not $namesFile) (not $isLast) -}}
{{- fail (printf "bases[%d]: %s doesn't use a file as its base; remove this value" $row $value) -}}
{{- else if $namesFile -}}
{{- $_ := set $file "base" (printf "base-%d.yaml" $row) -}}
{{- end -}}
{{- $files = append $files $file -}}
{{- end -}}
{{- dict "files" $files | toYaml -}}
{{- end }}

{{/* The bases as entries of a ConfigMap; empty without any. */}}
{{- define "fusion.bases" -}}
{{- range $row, $file := rest (include "fusion.files" . | fromYaml).files }}
base-{{ $row }}.yaml: | {{- toYaml $file | nindent 2 }}
{{- end -}}
{{- end }}

{{/*
All files merged, as YAML. That is right for single values, for the mappings at the top, and for the
`drs` of clusters; the chart reads nothing else. A file with `replaces` drops some of these, as
cluster/files/datacenter/designs/keys.py says.
*/}}
{{- define "fusion.settings" -}}
{{- $files := (include "fusion.files" . | fromYaml).files -}}
{{- with (last $files).base -}}
{{- $files = append $files (get ($.Files.Get "files/scenarios.yaml" | fromYaml) .) -}}
{{- end -}}
{{- $merged := dict "datacenter" (include "fusion.name" .) "first_port" 17000 -}}
{{- $clusters := list -}}
{{- range reverse $files -}}
{{- if .replaces -}}
{{- $replaced := kindIs "slice" .replaces | ternary .replaces (list .replaces) -}}
{{- $before := $merged.platform | default "fusioncompute" | toString | lower -}}
{{- if ne (.platform | default $before | toString | lower) $before -}}
{{- $merged = omit $merged "heartbeat" "vrm" -}}
{{- range $cluster := $clusters -}}
{{- $_ := set $cluster "drs" false -}}
{{- end -}}
{{- end -}}
{{- if has "storage" $replaced -}}
{{- $merged = omit $merged "storage" -}}
{{- end -}}
{{- if has "clusters" $replaced -}}
{{- $clusters = list -}}
{{- end -}}
{{- end -}}
{{- $merged = mergeOverwrite $merged (pick . "datacenter" "first_port" "platform" "speed" "heartbeat" "vrm") -}}
{{- if kindIs "map" .storage -}}
{{- $merged = mergeOverwrite $merged (dict "storage" (pick .storage "standby")) -}}
{{- end -}}
{{- $added := list -}}
{{- range $entry := kindIs "slice" .clusters | ternary .clusters list -}}
{{- if and (kindIs "map" $entry) (hasKey $entry "match") -}}
{{- $clusters = $clusters | default (list (dict "name" "default")) -}}
{{- $patterns := kindIs "slice" $entry.match | ternary $entry.match (list $entry.match) -}}
{{- $expression := join "|" $patterns | replace "." "\\." | replace "*" ".*" | replace "?" "." | replace "[!" "[^" -}}
{{- range $cluster := $clusters -}}
{{- if and (hasKey $entry "drs") (regexMatch (printf "^(%s)$" $expression) (toString $cluster.name)) -}}
{{- $_ := set $cluster "drs" $entry.drs -}}
{{- end -}}
{{- end -}}
{{- else -}}
{{- $added = append $added (kindIs "map" $entry | ternary $entry dict) -}}
{{- end -}}
{{- end -}}
{{- $clusters = concat $clusters $added -}}
{{- end -}}
{{- set $merged "clusters" ($clusters | default (list dict)) | toYaml -}}
{{- end }}
