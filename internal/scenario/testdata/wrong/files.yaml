ksim: 1
name: files
files:
  admin:
    a: one
    a/b: two
    /etc: three
    "": four
    /: five
    ..: six
    note.txt: seven
    /root/./note.txt: eight
    new/: nine
    /opt/fine/x: ten
    /etc/kubernetes/manifests: eleven
  cp-1: {note.txt: twelve}
