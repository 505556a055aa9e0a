ksim: 1
---
name: a
