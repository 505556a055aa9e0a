# The files that learning platforms read of a student's grade, each as YAML; ksim writes them as JSON.

{{- /* results.json of an autograder (gradescope-autograders.readthedocs.io, "Output format"). Its score counts instead
       of the sum of the tests. */}}
{{define "gradescope"}}
score: {{.Score}}
output: {{said . | quote}}
tests:
{{- range judged .}}
- name: {{quote .Name}}
  score: {{.Got}}
  max_score: {{.Points}}
  status: {{if .Held}}passed{{else}}failed{{end}}
  output: {{quote .Detail}}
{{- end}}
{{- with .Notes}}
- {name: For the teacher, score: 0, max_score: 0, status: passed, visibility: hidden, output: {{join . "\n" | quote}}}
{{- end}}{{end}}

{{- /* results.json of an external grader (PrairieLearn, docs/externalGrading.md). Its score is from 0 to 1. */}}
{{define "prairielearn"}}
gradable: {{not .Error}}
score: {{share .}}
message: {{said . | quote}}
{{- with .Error}}
format_errors: [{{quote .}}]
{{- end}}
tests:
{{- range judged .}}
- {name: {{quote .Name}}, points: {{.Got}}, max_points: {{.Points}}, message: {{quote .Detail}}}
{{- end}}{{end}}

{{- /* result.json of an autograder (foundation50/classroom50, schemas/result-v1.schema.json). The environment has what
       the platform's runner says of the submission. Elsewhere the fields have what ksim knows. */}}
{{define "classroom50"}}
{{- $commit := env "COMMIT_URL" .File}}
schema: classroom50/result/v1
classroom: {{env "CLASSROOM" "ksim" | quote}}
assignment: {{env "ASSIGNMENT" .Scenario | quote}}
assignment_type: {{env "ASSIGNMENT_TYPE" "individual" | quote}}
owner: {{env "OWNER" .Student | quote}}
submission: {{env "SUBMISSION_TAG" (print "submit/" .Student) | quote}}
commit: {{quote $commit}}
release: {{env "RELEASE_URL" $commit | quote}}
review: {{env "REVIEW_URL" $commit | quote}}
datetime: {{date .Written}}
score: {{.Score}}
max-score: {{.Max}}
tests:
{{- range judged .}}
- test-name: {{quote .Name}}
  passed: {{.Held}}
  score: {{if gt .Got 0}}{{.Got}}{{else}}0{{end}}
  max-score: {{.Points}}
  output: {{quote .Detail}}
{{- end}}{{end}}
