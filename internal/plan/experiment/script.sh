#!/usr/bin/env bash
{{header}}
#
# THIS SCRIPT BREAKS A REAL CLUSTER. Read it first, and run it only where you may do that.
#
#   1. Enter the names of your machines under "Your cluster" below.
#   2. bash THIS setup      creates the scenario's workloads; replace images that do not exist
#   3. bash THIS run        asks you, runs the steps, and collects events and probes
#   4. ksim verify THIS -f ksim-observed/events.json ksim-observed/probes.log
#
# "bash THIS observe" only collects, for faults that you cause yourself. When the script ends, even after Ctrl-C, it
# undoes its faults, but not the other commands of the steps. It needs bash 5, kubectl, and ssh with sudo on the
# machines. All clocks must be synchronised.
#
{{timeline}}
set -a # steps may start other scripts, which need the functions and variables

# ---- Your cluster ----

# The second column is the name of the Node. ssh and the other machines must know the machine by that name, too.
# admin is the machine that this script runs on. If one of your machines has a name from the first column, enter it in that row.
MACHINES='
{{machines}}
'
SSH_OPTIONS='-o BatchMode=yes -o ConnectTimeout=3 -o ServerAliveInterval=2'
OUT=${OUT:-$PWD/ksim-observed}

# Without a way to switch the power, "off" drops all packets but those of ssh, and "on" resets the machine by sysrq.
# If you have a way, use it here: ipmitool chassis power off|on, virsh destroy|start, or the command of your cloud.
# It must not ask for a password, because it cannot read from the terminal.
power_off() { on_host "$1" power isolate_host; }
power_on() { on_host "$1" power 'reset_host </dev/null >/dev/null 2>&1 &'; }

# ---- The scenario ----

{{scenario}}

# ---- Faults ----

log() { echo "${EPOCHREALTIME/,/.} $*" >>"$OUT/probes.log"; }

fail() {
  echo "$0: $*" >&2
  kill -TERM "$MAIN" # this may be a subshell
  exit 1
}

seconds() { # of a duration as 1m30s
  awk -v d="$1" -v times="${2:-1}" 'BEGIN {
    unit["h"] = 3600; unit["m"] = 60; unit["s"] = unit[""] = 1; unit["ms"] = 1e-3; unit["us"] = 1e-6; unit["d"] = 86400
    if (sub(/^-/, "", d)) times = -times
    for (; match(d, /^[0-9.]+[a-z]*/); d = substr(d, RLENGTH + 1)) {
      u = substr(d, 1, RLENGTH); n = u + 0; sub(/^[0-9.]+/, "", u); sum += n * unit[u]
    }
    printf((times > 1 ? "%.0f\n" : "%.3f\n"), sum * times)
  }'
}

hosts() { awk -v k="$1" "NF && !/^#/ && ($2) {print \$2}" <<<"$MACHINES"; } # KEY CONDITION
host() { hosts "$1" "\$1 == k" | grep . || hosts "$1" "\$2 == k" | grep .; }

# renamed replaces the scenario's names of machines by the real ones, also in the names of static pods, but not in those of roles.
renamed() { # [PATTERN]; only the names that match it
  local before='(^|[^-.[:alnum:]]|(etcd|kube-apiserver|kube-controller-manager|kube-scheduler|kube-vip)-)' after='($|[^-.[:alnum:]])'
  sed -E "s,(role|node-role.kubernetes.io)/,&@role-,g
    $(awk -v before="$before" -v after="$after" -v only="${1-.}" 'NF && !/^#/ && $1 != $2 && $1 != "admin" && $1 ~ only {
      rule = "s/" before $1 after "/\\1@" NR "@\\3/g"
      print rule; print rule # twice, because two names in a row share their separator
      later = later "s/@" NR "@/" $2 "/g\n"
    } END {print later}' <<<"$MACHINES")
    s,/@role-,/,g"
}

check_names() { # a step may get a real name from the cluster, which must not be taken for the scenario's name of another machine
  local name
  for name in $(hosts '' 1); do
    if [ "$(hosts "$name" "\$2 == k" | wc -l)" != 1 ]; then
      echo "$0: MACHINES has the real name $name twice; each machine of the scenario needs its own" >&2 && exit 2
    fi
    if [ "$(renamed <<<"$name")" != "$name" ]; then
      echo "$0: in MACHINES, the real name $name would be taken for the scenario's name of $(renamed <<<"$name")." \
        "Put it in the row that begins with $name, or rename that machine in the scenario." >&2 && exit 2
    fi
  done
}

remote() { # HOST COMMAND...
  # shellcheck disable=SC2086
  command ssh $SSH_OPTIONS -o ControlMaster=auto -o ControlPersist=15m -o "ControlPath=$STATE/%C" "$@"
}

on_host() { # HOST TAG COMMAND...
  touch "$STATE/touched/$1"
  if [[ $2 == fault* ]]; then touch "$STATE/faulty/$1"; fi
  remote "$1" sudo bash -s <<<"$(declare -f {{host functions}}); TAG=$2; ${*:3}"
}

# In the steps, these three understand the scenario's names and durations.
ssh() {
  local to
  to=$(host "$1") || fail "ssh $1: the first word must be a machine of MACHINES"
  remote "$to" "sudo -H bash -c $(printf %q "cd; $(renamed <<<"${*:2}")")"
}
kubectl() {
  local word words=()
  for word; do words+=("$(renamed <<<"$word")"); done
  command kubectl "${words[@]}"
}
sleep() {
  local word words=()
  for word; do
    if [[ $word =~ ^([0-9.]+[a-z]+)+$ ]]; then word=$(seconds "$word"); fi
    words+=("$word")
  done
  command sleep "${words[@]}" &>/dev/null & # in the background, so that signals are handled
  wait $!
}

timeout() { # [OPTION]... DURATION COMMAND...
  local options=() pid status
  while [[ ${1-} == -* ]]; do
    case $1 in -s | -k | --signal | --kill-after) options+=("$1") && shift ;; esac
    options+=("$1") && shift
  done
  ( # a subshell, so that the step's $! and options stay as they are
    set +e
    # The command runs in bash, so that kubectl and ssh are the functions above.
    command timeout "${options[@]}" "${1-}" bash -c '"$@"' timeout "${@:2}" <&0 &
    pid=$!
    touch "$STATE/timeouts/$pid" # timeout makes a process group of its own, which finish must end, too
    wait $pid
    status=$?
    rm -f "$STATE/timeouts/$pid"
    exit $status
  )
}

named() { # the hosts that a target names now
  local h id leads=0
  case $1 in
  zone/*) hosts "${1#*/}" "\$3 == k" ;;
  role/*) hosts "${1#*/}" "index(\",\" \$4 \",\", \",\" k \",\")" ;;
  etcd/*)
    if [ "$1" = etcd/leader ]; then leads=1; fi
    for h in $(named role/etcd); do
      if [ ! -e "$STATE/off/$h" ] && on_host "$h" - etcd_leads $leads; then echo "$h"; fi
    done
    ;;
  holder/*)
    id=$(command kubectl -n kube-system get lease "${1#*/}" -o 'jsonpath={.spec.holderIdentity}') &&
      hosts "${id%%_*}" "\$2 == k"
    ;;
  *) host "$1" ;;
  esac
}

resolve() { # VERB TARGET,...; a fault of etcd/leader ends on the machine that it has hit, not on the new leader
  local target hit
  for target in ${2//,/ }; do
    hit=$STATE/hit-heal-${target//\//-} # one file for each verb that ends faults
    if [ "$1" = crash ] || [ "$1" = start ]; then hit=$STATE/hit-start-${target//\//-}; fi
    case $1:$target in
    start:etcd/* | start:holder/* | heal:etcd/* | heal:holder/*)
      if [ -s "$hit" ]; then sort -u "$hit" && continue; fi
      ;;
    kill:* | pause:* | reboot:*) hit=/dev/null ;;
    esac
    named "$target" | tee -a "$hit" | grep . || fail "$target names no machine of MACHINES now"
  done
}

forget() { # start|heal HOST|all; the host has recovered, so etcd/leader no longer means it
  local hit
  for hit in "$STATE/hit-$1"-*; do
    if [ -e "$hit" ]; then awk -v h="$2" 'h != "all" && $0 != h' "$hit" >"$STATE/kept" && mv "$STATE/kept" "$hit"; fi
  done
}

on_link() { # FUNCTION FROM TO out|both [ARGUMENT [TAG-SUFFIX]]; this machine is never changed
  if [ "$2" = "$(host admin)" ]; then
    on_host "$3" "fault-$2${6-}" "$1" "$2" "${4/out/in}" "${5-}"
  else
    on_host "$2" "fault-$3${6-}" "$1" "$3" "$4" "${5-}"
  fi
}

undo_link() { # HOST HOST TAG-SUFFIX; a second fault of a link replaces the first
  if [ -e "$STATE/touched/$1" ]; then on_host "$1" - undo "fault-$2$3" || return; fi
  if [ -e "$STATE/touched/$2" ] && [ ! -e "$STATE/off/$2" ]; then on_host "$2" - undo "fault-$1$3"; fi
}

undo_before_restart() { # HOST; a restart erases /run/ksim, but would leave the disk full and NTP off
  if [ ! -e "$STATE/faulty/$1" ]; then return 0; fi
  on_host "$1" - "undo 'fault*' && sync" || # a reset loses what is not on the disk yet
    echo "CHECK BY HAND on $1: remove /var/lib/ksim-ballast, and see that the clock is synchronised" >&2
  rm -f "$STATE/faulty/$1"
}

boot_id() { remote "$1" cat /proc/sys/kernel/random/boot_id </dev/null 2>/dev/null; }

await_boot() { # N HOST OLD-BOOT-ID
  local id
  until id=$(boot_id "$2") && [ "$id" != "$3" ]; do command sleep 1; done
  log fault "$1" "$2" "# has booted"
}

inject() { # HOST PROGRAM; the other variables are those of fault
  local other
  case $verb in
  crash) if [ ! -e "$STATE/off/$1" ]; then cp "$STATE/boot/$1" "$STATE/off/$1" && power_off "$1"; fi ;;
  start) undo_before_restart "$1" && power_on "$1" && background await_boot "$n" "$1" "$(cat "$STATE/off/$1")" && rm "$STATE/off/$1" ;;
  reboot) undo_before_restart "$1" && on_host "$1" - '{ sleep 1; systemctl reboot; } </dev/null >/dev/null 2>&1 &' ;;
  kill) on_host "$1" - "$2" ;;
  pause) on_host "$1" pause pause_program "$2" "$(seconds "$length")" ;;
  isolate) on_host "$1" fault isolate_host ;;
  partition) for other in $others; do on_link "$cut" "$1" "$other" "$ways" || return; done ;;
  drop-link)
    undo_link "$1" "$others" +loss || return
    on_link drop_link "$1" "$others" both "$(awk -v s="$length" 'BEGIN {print s ~ /%/ ? s / 100 : s}')" +loss
    ;;
  slow-link)
    for other in "$1" "$others"; do [ "$other" != "$(host admin)" ] || return; done
    undo_link "$1" "$others" +delay || return
    on_host "$1" "fault-$others+delay" delay_link "$others" "$(seconds "$length" 1000000)" "$(seconds "$jitter" 1000000)" &&
      on_host "$others" "fault-$1+delay" delay_link "$1" "$(seconds "$length" 1000000)" "$(seconds "$jitter" 1000000)"
    ;;
  slow-disk) on_host "$1" fault+disk slow_disk "$(seconds "$length" 1000000)" ;;
  full-disk) on_host "$1" fault fill_disk ;;
  skew-clock) on_host "$1" fault skew_clock "$(seconds "$length")" ;;
  heal)
    for other in $(working); do
      on_host "$other" - undo "$([ "$1" = "$other" ] || [ "$1" = all ] && echo "'fault*'" || echo "fault-$1 'fault-$1+*'")" || return
    done
    ;;
  *) return 1 ;;
  esac
}

inject_unless_finishing() { # HOST PROGRAM
  # finish waits until this file is gone, so that no fault arrives after the undo.
  local marker=$STATE/injecting/$BASHPID status=1
  set +m
  trap '' PIPE TTIN TTOU
  echo "$1" >"$marker" || return
  if [ ! -e "$STATE/finishing" ] && kill -0 "$MAIN"; then # after kill -9, nothing would undo the fault
    inject "$@"
    status=$?
  fi
  rm "$marker"
  return $status
}

working() { comm -23 <(ls "$STATE/touched") <(ls "$STATE/off"); } # the machines that were changed, and are on

fault() { # as in ksim help faults
  local text="fault $*" verb=$1 words=() length='' jitter=0 ways=both cut=drop_link namespace=default others=''
  local n word h program victims=() programs=() jobs=() i - IFS=$' \t\n'
  set +euf +o pipefail # a step may have set them; "local -" restores them afterward
  while shift && [ $# -gt 0 ]; do
    case $1 in
    --*=*) set -- - "${1%%=*}" "${1#*=}" "${@:2}" ;;
    --for) length=$2 && shift ;;
    --jitter) jitter=$2 && shift ;;
    -n | --namespace) namespace=$2 && shift ;;
    --one-way) ways=out ;;
    --reject) cut=reject_link ;;
    *) words+=("$1") ;;
    esac
  done
  case $verb in slow-* | drop-link | skew-clock) length=${words[-1]} && unset 'words[-1]' ;; esac
  case $verb in partition | *-link) others=$(resolve "$verb" "${words[1]}") && unset 'words[1]' || exit ;; esac
  # shellcheck disable=SC2001
  for word in $(if [ -z "$others" ]; then sed 's/,/ /g' <<<"${words[*]}"; else echo "${words[0]}"; fi); do
    program=${word%@*}
    if [ "$verb" = kill ]; then program="signal KILL $program"; fi
    if [[ $word == pod/* ]]; then
      program="kill_pod $namespace ${word#*/}"
      word=$(command kubectl -n "$namespace" get "$word" -o 'jsonpath={.spec.nodeName}') || fail "$text: no such pod"
    fi
    word=$(resolve "$verb" "${word#*@}") || exit
    for h in $word; do
      if [ "$verb" = crash ] && [ ! -e "$STATE/off/$h" ]; then boot_id "$h" >"$STATE/boot/$h"; fi
      if [ "$verb" != start ] || [ -e "$STATE/off/$h" ]; then victims+=("$h") programs+=("$program"); fi
    done
  done
  echo >>"$STATE/faults" && n=$(wc -l <"$STATE/faults")
  echo "$(date +%T) $text: ${victims[*]}" >&2
  if [ "$verb" != start ] || [ ${#victims[@]} = 0 ]; then log fault "$n" "${victims[@]}" "# $text"; fi
  if [ "$verb" = heal ] && [ ${#victims[@]} = 0 ]; then victims=(all); fi
  for i in "${!victims[@]}"; do # all at the same moment
    forget "$verb" "${victims[i]}"
    set -m # in a process group of its own, because killing ssh would not stop the command on the machine
    inject_unless_finishing "${victims[i]}" "${programs[i]}" </dev/null &
    set +m
    jobs+=($!)
  done
  for i in "${!jobs[@]}"; do wait "${jobs[i]}" || fail "$text has failed on ${victims[i]}"; done
}

# ---- Probes ----

ask_read() { command timeout "$1" kubectl get --raw /api/v1/namespaces/default; }
ask_write() {
  command timeout "$1" kubectl replace --raw /api/v1/namespaces/default/configmaps/ksim-probe -f - \
    <<<"{\"metadata\": {\"name\": \"ksim-probe\"}, \"data\": {\"probe\": \"$EPOCHREALTIME\"}}"
}
ask_schedule() {
  local pod=ksim-probe-$BASHPID status
  command timeout "$1" bash -c "command kubectl run $pod -l ksim=probe --image registry.k8s.io/pause:3.10 &&
    command kubectl wait pod/$pod --for condition=PodScheduled --timeout $1s"
  status=$?
  command timeout "$1" kubectl delete pod "$pod" --wait=false &
  return $status
}
ask_repair() {
  command timeout "$1" bash -c 'command kubectl delete pods -l app=ksim-probe --force &&
    until command kubectl wait pods -l app=ksim-probe --for condition=Ready --timeout 1s; do command sleep 0.2; done'
}
ask_url() { [[ $(curl -s -o /dev/null -m "$1" -w '%{http_code}' "$2") == [1-4]?? ]]; }

service_url() { # NAMESPACE NAME [PORT]
  local port='[0]'
  if [[ ${3-} == *[a-z]* ]]; then port="[?(@.name==\"$3\")]"; elif [ -n "${3-}" ]; then port="[?(@.port==$3)]"; fi
  command kubectl -n "$1" get service "$2" -o "jsonpath=http://{.spec.clusterIP}:{.spec.ports$port.port}/"
}

probe_loop() { # NAME EVERY COMMAND...; it ends when nobody reads its output
  while echo; do
    (
      sent=${EPOCHREALTIME/,/.} outcome=ok
      "${@:3}" >/dev/null 2>&1 || outcome=failed
      took=$((${EPOCHREALTIME/[,.]/} - ${sent/./}))
      printf '%s probe %s %s %d.%06d\n' "$sent" "$1" $outcome $((took / 1000000)) $((took % 1000000))
    ) &
    command sleep "$2"
  done
}

probe_from() { # MACHINE NAME EVERY COMMAND...
  while :; do
    if [ "$1" = admin ]; then
      probe_loop "${@:2}"
    else
      remote "$(host "$1")" bash -s <<<"$(declare -f probe_loop ask_{read,write,schedule,repair,url})
        probe_loop $(printf '%q ' "${@:2}")"
    fi 2>/dev/null | grep --line-buffered . >>"$OUT/probes.log"
    command sleep 1
  done
}

probe() { # MACHINE NAME EVERY COMMAND...
  local _
  case $4 in
  ask_write) command kubectl -n default create configmap ksim-probe ;;
  ask_repair) command kubectl create deployment ksim-probe --image registry.k8s.io/pause:3.10 ;;
  esac >/dev/null
  touch "$STATE/probed"
  background probe_from "$@"
  for _ in {1..30}; do
    if grep -q " probe $2 ok " "$OUT/probes.log"; then return; fi
    command sleep 1
  done
  fail "the probe $2 gets no response although nothing is broken yet; try this on $1: ${*:4}"
}

# ---- Running it ----

start_job() { # COMMAND...; in a process group of its own, which finish ends
  set -m
  {
    set +m            # or the job's commands would get process groups of their own
    trap '' TTIN TTOU # or the job would be suspended when it uses the terminal
    echo $BASHPID >>"$STATE/jobs" && [ ! -e "$STATE/finishing" ] && "$@"
  } </dev/null &
  set +m
}

background() { # COMMAND...; a job that "wait" in a step does not wait for
  start_job "$@"
  disown $!
}

watch_events() {
  while :; do
    command kubectl get events -A -o json --watch >>"$OUT/events.json" 2>/dev/null
    command sleep 1
  done
}

at() { # waits until so many seconds after the start
  local left
  left=$(awk "BEGIN {t = $START + $1 - ${EPOCHREALTIME/,/.}; printf(\"%.3f\", (t > 0 ? t : 0))}") ||
    fail "cannot compute the time of the next step; has a step changed PATH?"
  sleep "$left"
}

step() { # N NAME EXPECTED-STATUS
  kill -0 "$MAIN" || exit # the script was killed, and could not undo further faults
  echo "$(date +%T) step $1: $2" >&2
  log step "$1" "# $2"
  "step_$1"
  set -- "$1" "$?" "$3"
  if [ "$3" != any ] && [ "$2" != "$3" ]; then echo "step $1 ended with status $2, not $3 as the scenario expects" >&2; fi
}

run_steps() {
  eval "$(step_functions | renamed -)" # a name without a hyphen may also be that of a variable or program
  steps
  rm "$STATE/unfinished"
}

await_injections() {
  local marker h deadline=$((SECONDS + 120))
  for marker in "$STATE"/injecting/*; do
    h=$(cat "$marker" 2>/dev/null) || continue
    echo "Waiting until a fault has reached $h, so that it can be undone." >&2
    while [ -e "$marker" ] && kill -0 "${marker##*/}" 2>/dev/null && [ $SECONDS -lt $deadline ]; do command sleep 0.1; done
    if [ -e "$marker" ]; then echo "CHECK BY HAND on $h: a fault was still being injected; run the files in /run/ksim" >&2; fi
  done
}

finish() {
  local h job
  set +euf # the script may have been started with bash -e
  trap '' INT TERM HUP PIPE # Ctrl-C also ends a tee that reads the output
  if [ -e "$STATE/unfinished" ]; then log aborted && echo "The experiment was aborted." >&2; fi
  touch "$STATE/finishing"
  disown -a # or bash would report the jobs that are killed
  for job in $(cat "$STATE/jobs" && ls "$STATE/timeouts"); do kill -- "-$job" 2>/dev/null; done
  await_injections
  for h in $(working); do on_host "$h" - undo "'*'" || echo "UNDO BY HAND on $h: run the files in /run/ksim" >&2; done
  for h in "$STATE"/off/*; do
    if [ ! -e "$h" ]; then continue; fi
    undo_before_restart "${h##*/}"
    power_on "${h##*/}" || echo "SWITCH ON BY HAND: ${h##*/}" >&2
  done
  command timeout 20 kubectl get events -A -o json >"$STATE/last" && cat "$STATE/last" >>"$OUT/events.json"
  if [ -e "$STATE/probed" ]; then
    command timeout 20 kubectl -n default delete configmap ksim-probe --ignore-not-found
    command timeout 20 kubectl delete deployment ksim-probe --ignore-not-found
    command timeout 20 kubectl delete pods -l ksim=probe --wait=false
  fi >&2
  rm -r "$STATE"
  echo "Now compare: ksim verify $0 -f $OUT/events.json $OUT/probes.log" >&2
}

confirm() {
  local context answer
  context=$(command kubectl config current-context) && command kubectl get nodes || exit 2
  printf '%s\nThis will do the following to the cluster "%s" and to the machines above:\n\n' "$MACHINES" "$context"
  plan
  read -r -p $'\nType the name of the cluster to go on: ' answer
  if [ "$answer" != "$context" ]; then echo "Nothing was done." >&2 && exit 2; fi
}

check_sudo() {
  local h
  for h in $(hosts admin "\$1 != k"); do remote "$h" sudo -n true </dev/null || fail "ssh $h sudo does not work"; done
}

main() { # it has no local variables, which would hide those that the steps declare
  if [ -z "${EPOCHREALTIME-}" ]; then echo "$0 needs bash 5" >&2 && exit 2; fi
  check_names
  case ${1:-run} in
  setup) workloads | renamed | command kubectl apply -f - && exit || exit 1 ;;
  run | observe) if [ -e "$OUT" ]; then echo "$OUT exists; remove it, or set OUT" >&2 && exit 2; fi ;;
  *) echo "usage: $0 setup|run|observe" >&2 && exit 2 ;;
  esac
  if [ "${1:-run}" = run ]; then confirm; fi
  MAIN=$$ STATE=$(mktemp -d /tmp/ksim.XXXXXX) && mkdir -p "$OUT" "$STATE"/{touched,faulty,off,boot,injecting,timeouts} || exit 2
  OUT=$(realpath "$OUT") && cd "$OUT" && touch "$STATE/jobs" || exit 2
  readonly MACHINES SSH_OPTIONS MAIN STATE OUT # the steps must not change them
  trap finish EXIT
  trap 'exit 1' INT TERM HUP PIPE
  awk -v now="${EPOCHREALTIME/,/.}" 'NF && !/^#/ {print now, "machine", $1, $2}' <<<"$MACHINES" >probes.log
  background watch_events
  probes
  if [ "${1:-run}" = observe ]; then
    read -r -p 'Collecting. Cause the fault in a minute, and press Enter when it is over. ' _
    return
  fi
  touch "$STATE/unfinished"
  check_sudo
  trap '' TSTP # Ctrl-Z would suspend only this shell, and not the steps
  START=${EPOCHREALTIME/,/.}
  start_job run_steps # in another shell, so that nothing in a step can change the cleanup
  wait $!
  [ ! -e "$STATE/unfinished" ]
}

main "$@"
