{{/*
Times in rules, computed from the datacenter file as cluster/telemetry/observe/timing.py does: heartbeats and
plans are in emulated seconds, and durations of Prometheus in those of the wall clock.
*/}}

{{/* Seconds of a duration in any form that a datacenter file may have: 90, 1.5 s, 1h30m, 1:30:00. */}}
{{- define "fusion.seconds" -}}
{{- $text := toString . | lower -}}
{{- $total := 0.0 -}}
{{- if not (kindIs "string" .) -}}
{{- $total = float64 . -}}
{{- else if contains ":" $text -}}
{{- range splitList ":" $text -}}
{{- $total = addf (mulf $total 60) (float64 (trim .)) -}}
{{- end -}}
{{- else -}}
{{- $factor := 60.0 -}}
{{- range regexFindAll "([0-9]+[.]?[0-9]*|[.][0-9]+)\\s*[a-zµμ]*" $text -1 -}}
{{- $unit := regexFind "[a-zµμ]+$" . -}}
{{- if not $unit -}}
{{- $factor = divf $factor 60 -}}{{/* 1h30 is 1h30m; a number alone has seconds */}}
{{- else if regexMatch "^(u|µ|μ|micro)" $unit -}}
{{- $factor = 0.000001 -}}
{{- else if regexMatch "^(ms|milli)" $unit -}}
{{- $factor = 0.001 -}}
{{- else -}}
{{- $factor = get (dict "s" 1 "m" 60 "h" 3600 "d" 86400 "w" 604800) (trunc 1 $unit) | float64 -}}
{{- end -}}
{{- $total = addf $total (mulf (regexFind "^[0-9.]+" . | float64) $factor) -}}
{{- end -}}
{{- end -}}
{{- $total -}}
{{- end }}

{{/* Whole seconds of the wall clock, rounded up, as a duration of Prometheus. */}}
{{- define "fusion.wholeSeconds" -}}
{{- round . 6 | ceil | int64 }}s
{{- end }}

{{/*
The fields of RuleTimes as YAML; argument: a list of context and scrape interval in seconds. Values of
the wrong kind count as missing: the launcher refuses them with a better message.
*/}}
{{- define "fusion.ruleTimes" -}}
{{- $file := include "fusion.settings" (first .) | fromYaml -}}
{{- $heartbeat := kindIs "map" $file.heartbeat | ternary $file.heartbeat dict -}}
{{- $beat := include "fusion.seconds" ($heartbeat.interval | default 1) | float64 -}}
{{- $platforms := (first .).Files.Get "files/platforms.yaml" | fromYaml -}}
{{- $usual := get $platforms (toString $file.platform | lower) | default $platforms.fusioncompute -}}
{{- $misses := $heartbeat.misses | default (divf $usual.misses (maxf 1 $beat) | ceil | maxf 3) | int64 -}}
{{- $speed := float64 $file.speed | default 1.0 | maxf 0.001 -}}
{{- $plans := 0.0 -}}
{{- range $cluster := $file.clusters -}}
{{- $interval := kindIs "map" $cluster.drs | ternary $cluster.drs dict | dig "interval" $usual.drs_interval -}}
{{- $plans = maxf $plans (include "fusion.seconds" $interval | float64) -}}
{{- end -}}
{{- $settled := mulf $misses $beat -}}
{{- $ignored := maxf (mulf 3 $plans) $settled -}}
{{- $window := maxf 60 (mulf 4 (last .)) (divf (mulf 4 $beat) $speed) -}}
{{- $windowWhole := round $window 6 | ceil -}}
{{- $news := maxf (mulf 60 $beat) (mulf $windowWhole $speed) -}}
heartbeat: {{ printf "%.10g" $beat | quote }}
misses: {{ toString $misses | quote }}
late: {{ printf "%.10g" (mulf 1.5 $beat) | quote }}
news: {{ printf "%.10g" $news | quote }}
window: {{ include "fusion.wholeSeconds" $window }}1ms
long_window: {{ include "fusion.wholeSeconds" (mulf 5 $windowWhole) }}1ms
speed: {{ printf "%.10g" $speed | quote }}
settled: {{ printf "%.10g" $settled | quote }}
ignored: {{ printf "%.10g" $ignored | quote }}
{{- end }}
