ksim: 1
name: sandbox
title: A cluster to type into
cluster: {controlPlanes: 3, workers: 3, addons: true}
