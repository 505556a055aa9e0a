# sync FILE saves that file, and the names of others; dd does the same if it is told to. Linux would have written the rest
# back half a minute later.
ksim: 1
name: sync-saves
cluster: {topology: single, workers: 1}
steps:
  - {at: 10s, run: 'ssh worker-1 "echo a > a; echo b > b; echo c | dd of=c conv=fsync status=none; sync a; sync none"', exit: 1, output: "^sync: error opening 'none': No such file or directory$"}
  - {after: 0s, run: fault crash worker-1}
  - {after: 1m, run: fault start worker-1}
  - {after: 1m, run: 'ssh worker-1 "wc -c a b c"', output: '2 a\n *0 b\n *2 c'}
duration: 3m
