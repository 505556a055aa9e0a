# Common idioms of shell scripts that gave other results than bash and GNU coreutils.
# Source: bash 5.2, GNU coreutils 9.1 and GNU sed 4.9
ksim: 1
name: shell-idioms
cluster: {topology: single, workers: 1}
steps:
  - {at: 1s, run: "mkdir d e; echo a > d/f; cp -r d/. e; ls e", output: '^f\s*$'}
  - {run: "printf 'a\\nb\\na\\n' | sed '0,/a/s/a/X/' | xargs", output: ^X b a}
  - {run: "printf 'b 1\\na 10\\na 2\\n' | sort -k1,1 -k2,2n | xargs", output: ^a 2 a 10 b 1}
  - {run: "printf 'x a 2\\ny a 1\\n' | sort -k2,3 | xargs", output: ^y a 1 x a 2}
  - {run: "[ -x d/f ] || echo plain; chmod +x d/f; [ -x d/f ] && [ -x d ] && echo executable", output: plain\s+executable}
  - {run: "bash -c 'set -e; for i in 1; do false && true; done; { false && true; }; echo survived'", output: survived}
  - {run: "bash -c 'set -e; { false; }; echo survived'", exit: 1, output: ^$}
  - {run: "bash -c 'echo ${00}'", output: bash}
  - {run: "bash -c 'set -e; if true; then coproc cat; fi; echo survived'", exit: 2}
  - {run: "bash -c 'set -e; f() { false && true; }; f; echo survived'", exit: 1}
  - {run: "printf 'a\\nb\\nb\\n' | sed '/b/{0,/b/s/b/X/}' | xargs", output: ^a X b}
  - {run: "printf 'cp-10\\ncp-9\\n' | sort -k1.4n | xargs", output: ^cp-9 cp-10}
  - {run: "cp -rn d/. e"}
  - {on: worker-1, run: "dd if=/dev/zero of=/fill bs=1M; true"}
  - {on: worker-1, run: "bash -c 'set -e; { echo a; } > /x; echo survived'", exit: 1, output: No space left}
