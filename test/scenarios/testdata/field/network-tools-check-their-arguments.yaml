# iptables rejects a rule whose options repeat or contradict each other, instead of applying a part of it. ip route answers from the
# machine's addresses, ss -4 leaves out IPv6 sockets, and journalctl -f starts where --since says.
# Source: the errors and output of iptables 1.8.9, iproute2 6.1 and journalctl 252
ksim: 1
name: network-tools-check-their-arguments
cluster: {controlPlanes: 1, workers: 1}
steps:
  - {on: cp-1, run: "iptables -A INPUT -p tcp --dport 2379 --dport 2380 -j DROP", exit: 2, output: "Only one `--destination-port"}
  - {on: cp-1, run: "iptables -A INPUT -s 1.1.1.1 --source 2.2.2.2 -j DROP", exit: 2, output: "multiple -s flags"}
  - {on: cp-1, run: "iptables -A INPUT -p tcp -m multiport --dports 1:100 -m multiport ! --dports 22", exit: 2, output: "second match .* not modelled"}
  - {on: cp-1, run: "iptables -A INPUT -p tcp -m multiport --dports 1 --sports 2", exit: 2, output: "cannot be used together"}
  - {on: cp-1, run: "iptables -A INPUT -p tcp -m udp --dport 77 -j DROP", exit: 2, output: "UDP match requires"}
  - {on: cp-1, run: "iptables -A INPUT ! -j DROP", exit: 2, output: "cannot have ! before -j"}
  - {on: cp-1, run: "iptables -A INPUT ! -p all -j DROP", exit: 2, output: "would never match"}
  - {on: cp-1, run: "iptables -A INPUT ! -s 1.1.1.1,2.2.2.2 -j DROP", exit: 2, output: "not allowed with multiple"}
  - {on: cp-1, run: "iptables -D INPUT 1 -s 9.9.9.9", exit: 2, output: "Illegal option"}
  - {on: cp-1, run: "iptables -F INPUT OUTPUT", exit: 2, output: "Bad argument"}
  - {on: cp-1, run: "iptables -N DROP", exit: 2, output: "may not clash"}
  - {on: cp-1, run: "iptables -A INPUT -p tcp -m tcp -m multiport --dports 1,2 --sport 5"}
  - {on: cp-1, run: "ip route get 1", output: "^1.0.0.0 via 10.0.0.1 dev eth0 src 10.0.0.11 "}
  - {on: cp-1, run: "ip route get 127.0.0.5", output: "^local 127.0.0.5 dev lo src 127.0.0.1 "}
  - {on: cp-1, run: "ip route get 10.0.0.11", output: "^local 10.0.0.11 dev lo"}
  - {on: cp-1, run: "ip route get banana", exit: 1, output: "any valid prefix is expected"}
  - {on: cp-1, run: "ip address add 192.168.5.2/24 dev eth0; ip route", output: "192.168.5.0/24 dev eth0 .* src 192.168.5.2"}
  - {on: cp-1, run: "ip route get 192.168.5.9", output: "^192.168.5.9 dev eth0 src 192.168.5.2 "}
  - {on: cp-1, run: "ss -4tln | grep -c ':6443'", exit: 1, output: "^0"}
  - {on: cp-1, run: "timeout 1 journalctl -f --since '1 hour ago' | wc -l", output: "^([2-9][0-9]|[0-9]{3,})"}
  - {on: cp-1, run: "journalctl -rf", exit: 1, output: "not both"}
  - {on: cp-1, run: "journalctl --since now --until yesterday", exit: 1, output: "must be before"}
  - {on: cp-1, run: "journalctl -u containerd", output: "Started container etcd"}
