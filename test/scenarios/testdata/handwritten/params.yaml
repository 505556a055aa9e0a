ksim: 1
name: params
params: {n: 2, who: worker-1, wait: 30s, kube: v1.30, frac: 0.5, yes: true}
cluster: {kubernetes: "${kube}", topology: single, workers: "${n}"}
steps: [{name: "s ${who}", at: "${wait}", run: "fault crash ${who}"}]
expect: [{name: "is ${who} down", eventually: '!machines["${who}"].up', between: ["${wait}", "${wait}"]}]
