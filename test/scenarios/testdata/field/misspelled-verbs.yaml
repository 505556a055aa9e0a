# A verb that the real program lacks too is an ordinary error. Only a real verb is refused as not modelled.
# Source: cri-tools v1.36, OpenSSL 3.0 and iproute2 6.1.
ksim: 1
name: misspelled-verbs
cluster: {topology: single, workers: 1}
steps:
  - {on: worker-1, run: crictl pss, exit: 3, output: "^No help topic for 'pss'"}
  - {on: worker-1, run: crictl statsp, exit: 1, output: not modelled}
  - {on: worker-1, run: openssl x590, exit: 1, output: "^Invalid command 'x590'"}
  - {on: worker-1, run: openssl sha265, exit: 1, output: "^Invalid command 'sha265'"}
  - {on: worker-1, run: openssl pkcs12, exit: 1, output: ksim has openssl}
  - {on: worker-1, run: openssl SHA3-256, exit: 1, output: ksim has openssl}
  - {on: worker-1, run: ip adrr, exit: 1, output: '^Object "adrr" is unknown'}
  - {on: worker-1, run: ip a shwo, exit: 255, output: '^Command "shwo" is unknown, try "ip address help"'}
  - {on: worker-1, run: ip neigh, exit: 1, output: not modelled}
  - {on: worker-1, run: ip route flush all, exit: 1, output: not modelled}
