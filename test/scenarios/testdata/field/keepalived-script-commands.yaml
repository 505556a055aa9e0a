# keepalived 2.2.7 runs a check script without a shell, and discards one that it cannot execute.
ksim: 1
name: keepalived-script-commands
cluster: {controlPlanes: 1, workers: 0, loadBalancer: {kind: keepalived, on: machines, script: {fall: 1, rise: 1, weight: 0}}}
steps:
  - on: lb-1
    run: |
      cat > /root/try <<'EOT'
      #!/bin/bash
      sed -i "s,^ *script .*,script $1," /etc/keepalived/keepalived.conf
      systemctl restart keepalived; sleep 6; journalctl -u keepalived | grep -F "keepalived[$(pidof keepalived)]"
      EOT
      printf '#!/bin/sh\nexit 1\n' > /root/fail; chmod +x /root/try
  - {name: a pipe is an argument, on: lb-1, run: /root/try '"/bin/echo x | grep -q y"', output: 'check_apiserver\) succeeded'}
  - name: a shell can be asked for
    on: lb-1
    run: /root/try "\"/bin/sh -c 'echo x | grep -q y'\""
    output: 'failed \(exited with status 1\)'
  - {name: a builtin that is also a program, on: lb-1, run: /root/try '"/usr/bin/test -e /root/try"', output: 'check_apiserver\) succeeded'}
  - {name: a missing file, on: lb-1, run: /root/try /root/nothing, output: '(?s)nothing cannot be accessed.*Entering MASTER'}
  - {name: a builtin is no program, on: lb-1, run: /root/try '"exit 1"', output: '(?s)Cannot find script exit in path.*Entering MASTER'}
  - {name: not executable, on: lb-1, run: /root/try /root/fail, output: '(?s)is not executable.*Entering MASTER'}
  - name: found in the PATH
    on: lb-1
    run: install /root/fail /usr/bin/check; /root/try check
    output: 'failed \(exited with status 1\)'
  - {name: executable, on: lb-1, run: chmod +x /root/fail; /root/try /root/fail, output: 'failed \(exited with status 1\)'}
  - name: a script that disappears later counts as successful
    on: lb-1
    run: rm /root/fail; sleep 10; journalctl -u keepalived -n 8
    output: '(?s)check_apiserver\) succeeded.*Entering MASTER'
