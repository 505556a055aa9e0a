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
