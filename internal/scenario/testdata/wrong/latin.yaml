ksim: 1
name: ÿ
