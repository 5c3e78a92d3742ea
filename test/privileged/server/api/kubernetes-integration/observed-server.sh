#!/bin/sh
# observed-server.sh REPORT ETCDCTL SERVER [ARGS]
# Runs SERVER with ARGS, and appends "started" to REPORT. On SIGTERM, it appends the answer to a read, and then stops the
# server. That answer shows that the server has survived a test, and its revision shows whether the test wrote to it.
report=$1 etcdctl=$2
shift 2
previous=
for argument; do
  case $previous in --listen-client-urls) url=$argument ;; esac
  case $argument in --listen-client-urls=*) url=${argument#*=} ;; esac
  previous=$argument
done
echo started >>"$report"
"$@" &
server=$!
trap '"$etcdctl" --endpoints="$url" --write-out=json get --consistency=s absent >>"$report"; kill "$server"; wait "$server"; exit' TERM
wait "$server"
