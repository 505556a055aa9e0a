{{- if .Files -}}
apiVersion: v1
kind: ConfigMap
metadata: {name: ksim}
binaryData:
{{- range $i, $file := .Files}}
  file-{{$i}}: {{$file.Packed}}
{{- end}}
---
{{end -}}
apiVersion: batch/v1
kind: Job
metadata: {name: ksim}
spec:
  completions: {{.Pods}}
  parallelism: {{.Pods}}
  completionMode: Indexed
  template:
    spec:
      restartPolicy: Never
      containers:
      - name: ksim
        image: {{.Image | printf "%q"}}
        command: [ksim]
        args:
        {{- range .Args}}
        - {{. | printf "%q"}}
        {{- end}}
        resources: {requests: {cpu: "1", memory: 512Mi}}
        {{- if .Files}}
        workingDir: /input
        volumeMounts: [{name: input, mountPath: /input}]
      volumes:
      - name: input
        configMap:
          name: ksim
          items:
          {{- range $i, $file := .Files}}
          - {key: file-{{$i}}, path: {{$file.Path | printf "%q"}}}
          {{- end}}
        {{- end}}
