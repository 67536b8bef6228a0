#!/bin/bash
# Stands in for systemctl where there is no init system. It runs instances of the installed isthmus@.service
# with that unit's command, variables and user, but without its sandbox.
set -eu

setting() {
  sed -n "s/%i/$instance/g; s/%H/$(hostname)/g; s/^$1=//p" /etc/systemd/system/isthmus@.service
}

start() {
  # The service inherits this lock, so that `stop` can wait for its end.
  exec 9>"$state.lock"
  flock 9
  env -i $(setting Environment) $(cat "$(setting EnvironmentFile | sed s/^-//)") \
    setpriv --reuid="$(setting User)" --regid="$(setting User)" --clear-groups \
    sh -c "exec $(setting ExecStart | sed 's/\$\$/$/g')" </dev/null &>>"$state.log" &
  echo $! >"$state.pid"
  exec 9>&-
}

stop() {
  flock --nonblock "$state.lock" true || kill "$(cat "$state.pid")"
  flock --timeout "$(setting TimeoutStopSec)" "$state.lock" true
}

cd /
[[ $* != "enable --now epmd.socket" ]] || exec epmd -daemon

for unit in "$@"; do
  [[ $unit == isthmus@* ]] || continue
  instance=${unit#*@}
  state=/var/lib/$unit

  case "$*" in
    "enable --now "*) start ;;
    "stop "*) stop ;;
    "restart "*) stop; start ;;
    "reload "*) MAINPID=$(cat "$state.pid") sh -c "$(setting ExecReload)" ;;
    *) echo "This stand-in cannot run: systemctl $*" >&2; exit 1 ;;
  esac
done
