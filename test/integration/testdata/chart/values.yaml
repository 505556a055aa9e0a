tag: "1.27"
replicas: 2
