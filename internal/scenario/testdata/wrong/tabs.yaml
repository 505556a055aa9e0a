ksim: 1
name: tabs
cluster:
	workers: 2
