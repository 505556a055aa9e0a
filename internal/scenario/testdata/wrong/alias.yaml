ksim: 1
name: x
lesson: &a [x, *a]
hints: [*b]
name: y
