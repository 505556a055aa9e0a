# Debian and Ubuntu empty /tmp at every boot, so a snapshot that is saved there does not survive the reboot that it was taken for.
ksim: 1
name: boot-empties-tmp
cluster: {topology: single, workers: 1}
duration: 4m
steps:
  - name: files are saved in /tmp and /var/tmp
    on: worker-1
    run: mkdir /tmp/dir; echo a | tee /tmp/dir/file /tmp/.hidden /var/tmp/file; sync
  - name: the machine reboots
    run: fault reboot worker-1
  - name: only /var/tmp keeps its file
    at: 3m
    on: worker-1
    run: echo "$(ls -A /tmp | wc -l) $(cat /var/tmp/file)"
    output: ^0 a
