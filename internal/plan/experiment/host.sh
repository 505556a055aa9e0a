# These functions run as root on the machines of the cluster. Each notes how to undo its change, in a file named $TAG.
# All of them leave ssh alone, so that you can always reach the machine.

undo_later() {
  mkdir -p /run/ksim && echo "$*" >>"/run/ksim/$TAG"
}

undo() { # PATTERN... of tags; a command that fails stays in its file
  local pattern file line taken=/run/ksim/.$BASHPID status=0
  for pattern; do
    for file in /run/ksim/$pattern; do
      if ! mv "$file" "$taken" 2>/dev/null; then
        if [ -e "$file" ]; then status=1; fi # otherwise there was none, or another undo has just taken it
        continue
      fi
      while IFS= read -r line; do
        bash -c "$line" </dev/null || { echo "$line" >>"$file"; status=1; }
      done <"$taken"
      rm "$taken"
    done
  done
  return $status
}

address() {
  getent ahostsv4 "$1" | awk '{print $1; exit}' | grep . || { echo "cannot resolve $1" >&2; return 1; }
}

device() { # the interface that the route leads through
  ip -o route "$@" | sed -n 's/.* dev \([^ ]*\).*/\1/p' | head -n 1 | grep .
}

rule() { # TABLE CHAIN RULE...
  iptables -w -t "$1" -I "${@:2}" && undo_later iptables -w -t "$1" -D "${@:2}"
}

drop() { # CHAIN PORT-FLAG MATCH...
  rule mangle "$1" -p tcp ! "$2" 22 "${@:3}" -j DROP && rule mangle "$1" ! -p tcp "${@:3}" -j DROP
}

isolate_host() {
  local dev
  dev=$(device show default) && drop PREROUTING --dport -i "$dev" && drop POSTROUTING --sport -o "$dev"
}

reset_host() { # restarts the machine without syncing its disks
  sleep 1 && echo b | tee /proc/sysrq-trigger
}

drop_link() { # PEER in|out|both [PROBABILITY]
  local peer some=()
  peer=$(address "$1") || return
  if [ -n "${3-}" ]; then some=(-m statistic --mode random --probability "$3"); fi
  if [ "$2" != out ]; then drop PREROUTING --dport -s "$peer" "${some[@]}" || return; fi
  if [ "$2" != in ]; then drop POSTROUTING --sport -d "$peer" "${some[@]}"; fi
}

reject() { # CHAIN PORT-FLAG MATCH...
  # Resets pass, or the rule for the other direction would discard those that this rule sends.
  rule filter "$1" -p tcp ! "$2" 22 ! --tcp-flags RST RST "${@:3}" -j REJECT --reject-with tcp-reset &&
    rule filter "$1" ! -p tcp "${@:3}" -j DROP
}

reject_link() { # PEER in|out|both
  local peer
  peer=$(address "$1") || return
  if [ "$2" != out ]; then reject INPUT --dport -s "$peer" || return; fi
  if [ "$2" != in ]; then reject OUTPUT --sport -d "$peer"; fi
}

delay_link() { # PEER MICROSECONDS JITTER; each packet takes up to JITTER microseconds longer
  local peer dev band status
  peer=$(address "$1") && dev=$(device get "$peer") || return
  tc qdisc show dev "$dev" | grep -q '^qdisc prio 1:' || tc qdisc add dev "$dev" root handle 1: prio bands 9 || return
  for band in 4 5 6 7 8 9; do # ordinary packets use the first three
    tc qdisc add dev "$dev" parent "1:$band" netem delay "$(($2 + $3 / 2))us" "$(($3 / 2))us" 2>/dev/null || continue
    tc filter add dev "$dev" parent 1: prio "$band" protocol ip u32 match ip dst "$peer/32" flowid "1:$band" &&
      undo_later "tc filter del dev $dev prio $band"
    status=$?
    undo_later "tc qdisc del dev $dev parent 1:$band"
    undo_later "tc filter show dev $dev | grep -q . || tc qdisc del dev $dev root"
    return $status
  done
  return 1
}

signal() { # NAME PROGRAM
  pidof "$2" | xargs kill "-$1"
}

pause_program() { # PROGRAM SECONDS
  signal STOP "$1" || return
  undo_later "pidof $1 | xargs -r kill -CONT"
  echo $$ >"/run/ksim/.pause-$1" # only the timer of the latest pause ends it
  { sleep "$2" && [ "$(cat "/run/ksim/.pause-$1")" = $$ ] && signal CONT "$1"; } </dev/null >/dev/null 2>&1 &
}

kill_pod() { # NAMESPACE NAME
  crictl ps -q --label "io.kubernetes.pod.namespace=$1" --label "io.kubernetes.pod.name=$2" | xargs crictl stop -t 0
}

slow_disk() { # MICROSECONDS; only the syncs of etcd become slow
  local pid
  command -v strace >/dev/null && pid=$(pidof -s etcd) || return
  if [ -f "/run/ksim/$TAG" ]; then undo "$TAG" && sleep 0.5; fi # the strace of an earlier fault must detach first
  strace -f -qq -o /dev/null -e trace=fsync,fdatasync -e "inject=fsync,fdatasync:delay_exit=$1" -p "$pid" \
    </dev/null >/dev/null 2>&1 &
  undo_later "! grep -qsx strace /proc/$!/comm || kill $!" # strace ends by itself if etcd does
  while grep -q '^TracerPid:.0$' "/proc/$pid/status"; do
    kill -0 $! 2>/dev/null || { echo "strace cannot attach to etcd" >&2; return 1; }
    sleep 0.05
  done
}

fill_disk() {
  undo_later rm -f /var/lib/ksim-ballast
  fallocate -l "$(($(stat -f -c '%a * %S' /var/lib)))" /var/lib/ksim-ballast
  cat /dev/zero >>/var/lib/ksim-ballast 2>/dev/null || [ -s /var/lib/ksim-ballast ] # the blocks reserved for root
}

skew_clock() { # SECONDS
  # This tag sorts after $TAG, so that the clock is set back before NTP corrects it.
  if [ "$(timedatectl show -p NTP --value)" = yes ]; then TAG=$TAG+ntp undo_later timedatectl set-ntp true; fi
  timedatectl set-ntp false
  date -s "$1 seconds" >/dev/null && undo_later "date -s '$1 seconds ago' >/dev/null"
}

etcd_leads() { # 1: the member on this machine is the leader, 0: it follows
  local pki=/etc/kubernetes/pki/etcd name=server
  if [ ! -d $pki ]; then pki=/etc/etcd name=etcd-server; fi
  curl -fsm 2 --cacert $pki/ca.crt --cert $pki/$name.crt --key $pki/$name.key https://127.0.0.1:2379/metrics |
    grep -q "^etcd_server_is_leader $1"
}
