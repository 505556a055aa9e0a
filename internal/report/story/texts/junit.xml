<?xml version="1.0" encoding="UTF-8"?>
<testsuites name="ksim" tests="{{len all}}" failures="{{failures all}}"{{with errors all}} errors="{{.}}"{{end}}>
{{- range $run := .}}{{$cases := cases .}}
  <testsuite name="{{xml .Name}} ({{with .Changed}}{{xml .}}, {{end}}seed {{.Seed}})"{{with .File}} file="{{xml .}}"{{end}} tests="{{len $cases}}" failures="{{failures $cases}}"{{with errors $cases}} errors="{{.}}"{{end}} time="{{seconds .Duration}}">
{{- with .Traffic}}
    <properties>
{{- range .}}
      <property name="traffic.{{xml .Name}}.ok" value="{{.OK}}"></property>
      <property name="traffic.{{xml .Name}}.failed" value="{{.Failed}}"></property>
      <property name="traffic.{{xml .Name}}.longestOutage" value="{{seconds .LongestOutage}}"></property>
      <property name="traffic.{{xml .Name}}.p50" value="{{seconds .P50}}"></property>
      <property name="traffic.{{xml .Name}}.p90" value="{{seconds .P90}}"></property>
      <property name="traffic.{{xml .Name}}.p99" value="{{seconds .P99}}"></property>
      <property name="traffic.{{xml .Name}}.max" value="{{seconds .Max}}"></property>
{{- end}}
    </properties>
{{- end}}
{{- range $cases}}
    <testcase name="{{xml .Name}}" classname="{{xml $run.Name}}"{{with $run.File}} file="{{xml .}}"{{end}} time="{{seconds .T}}">
{{- with .Failure}}
      <failure message="{{xml .}}"></failure>{{end}}
{{- with .Error}}
      <error message="{{xml .}}"></error>{{end}}
{{- if .Skipped}}
      <skipped></skipped>{{end}}
{{- with .Output}}
      <system-out>{{xml .}}</system-out>{{end}}
    </testcase>
{{- end}}
{{- with warnings .}}
    <system-err>{{range .}}{{xml .}}&#xA;{{end}}</system-err>
{{- end}}
  </testsuite>
{{- end}}
</testsuites>
