# A here-document does not expand braces, so YAML in flow style is no reason to fear for the memory.
ksim: 1
name: braces-in-a-here-document
duration: 1s
cluster: {topology: single, workers: 1}
steps:
  - at: 0s
    run: |
      wc -l <<EOF
      {a, b, c} {a, b, c} {a, b, c} {a, b, c} {a, b, c} {a, b, c} {a, b, c} {a, b, c} {a, b, c} {a, b, c} 
      {a, b, c} {a, b, c} {a, b, c} {a, b, c} {a, b, c} {a, b, c} {a, b, c} {a, b, c} {a, b, c} {a, b, c} 
      EOF
    output: ^2$
