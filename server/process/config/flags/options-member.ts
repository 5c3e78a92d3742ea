import { COMPATIBILITIES, DEFAULT_COMPATIBILITY } from "../../../lib/base/compatibility.ts";
import { formatMinorVersion } from "../../../lib/base/minor-version.ts";
import type { Option } from "./option.ts";

/** Flags for the member's name, storage, listeners and limits. */
export const MEMBER_OPTIONS = [
  {
    name: "name",
    kind: "string",
    default: "default",
    status: "works",
    help: "Name of this member in --initial-cluster. Each member needs a unique name.",
  },
  {
    name: "data-dir",
    kind: "string",
    default: "",
    defaultShown: "${name}.etcd",
    status: "works",
    help: "Directory in which this member stores its data. Only one process can use it at a time.",
  },
  {
    name: "wal-dir",
    kind: "string",
    default: "",
    status: "works",
    help:
      "Separate directory for the write-ahead log (WAL), for example on a faster " +
      "disk. If empty, the WAL is stored in --data-dir.",
  },
  {
    name: "snapshot-count",
    kind: "uint",
    default: "10000",
    status: "works",
    help: "Number of applied entries after which the member takes a snapshot and compacts its Raft log.",
  },
  {
    name: "snapshot-catchup-entries",
    kind: "uint",
    default: "5000",
    status: "works",
    help:
      "Number of entries that are kept after a snapshot, so that a slow follower can catch up from the log. Entries " +
      "that every member has applied are dropped sooner.",
  },
  {
    name: "heartbeat-interval",
    kind: "uint",
    default: "100",
    status: "works",
    help: "Interval between the leader's heartbeats, in milliseconds. Set it to about the round-trip time between members.",
  },
  {
    name: "election-timeout",
    kind: "uint",
    default: "1000",
    status: "works",
    help:
      "Time without a leader after which a member starts an election, in milliseconds. It " +
      "must be at least 5 heartbeat intervals and at most 50000.",
  },
  {
    name: "initial-election-tick-advance",
    kind: "bool",
    default: "true",
    status: "ignored",
    help: "Skip most of the first election timeout after the member starts.",
  },
  {
    name: "listen-peer-urls",
    kind: "urls",
    default: "http://localhost:2380",
    status: "works",
    help: "URLs on which to listen for other members. Each host must be an IP address or localhost.",
  },
  {
    name: "listen-client-urls",
    kind: "urls",
    default: "http://localhost:2379",
    status: "works",
    help: "URLs on which to listen for clients. They serve gRPC, and also HTTP unless --listen-client-http-urls is set.",
  },
  {
    name: "listen-client-http-urls",
    kind: "urls",
    default: "",
    status: "works",
    help: "Separate URLs for HTTP clients. If set, --listen-client-urls serves only gRPC.",
  },
  {
    name: "max-snapshots",
    kind: "uint",
    default: "5",
    status: "ignored",
    help: "Number of snapshot files to keep. Kvorum removes old files as soon as they are not needed.",
    deprecation: "--max-snapshots is deprecated in 3.6 and will be decommissioned in 3.8.",
  },
  {
    name: "max-wals",
    kind: "uint",
    default: "5",
    status: "ignored",
    help: "Number of WAL files to keep. Kvorum removes old files as soon as they are not needed.",
  },
  {
    name: "memory-mlock",
    kind: "bool",
    default: "false",
    status: "ignored",
    help: "Lock the database's pages in memory. Kvorum has no memory-mapped database.",
  },
  {
    name: "quota-backend-bytes",
    kind: "int",
    default: "0",
    status: "works",
    help:
      "Database size, in bytes, at which the member raises the NOSPACE alarm and rejects " +
      "writes. 0 means 2 GiB, and a negative value disables the quota.",
  },
  {
    name: "backend-bbolt-freelist-type",
    kind: "string",
    default: "map",
    status: "ignored",
    help: "Type of bbolt's freelist (array or map). Kvorum does not use bbolt.",
  },
  {
    name: "backend-batch-interval",
    kind: "duration",
    default: "0s",
    status: "works",
    help: "Maximum time before applied writes are flushed to the store. 0 means 500ms. The value is kept between 1ms and 10s.",
  },
  {
    name: "backend-batch-limit",
    kind: "int",
    default: "0",
    status: "works",
    help:
      "Number of rows at which applied writes are flushed to the store. The value is kept at or below 100000, and " +
      "a flush also starts at 16 MiB. 0 means 2000 rows or 512 KiB.",
  },
  {
    name: "io-threads",
    kind: "uint",
    default: "0",
    status: "works",
    help:
      "Number of threads for the TLS handshakes, encryption and socket calls of client connections, at most 32. " +
      "0 leaves that work on the main thread. Use 2 on a member with four or more cores.",
  },
  {
    name: "value-cache-bytes",
    kind: "uint",
    default: "0",
    status: "works",
    help:
      "Size, in bytes, up to which reads can grow the value cache. 0 means a quarter of the container's memory limit, " +
      "or less below 832 MiB. " +
      "Without a limit, it means a quarter of the machine's memory, and at most 512 MiB.",
  },
  {
    name: "policy-file",
    kind: "string",
    default: "",
    status: "works",
    help:
      "A YAML or JSON file with limits for prefixes and users, and with audit rules. The member reloads it when it " +
      "changes.",
  },
  {
    name: "convert-etcd-data",
    kind: "bool",
    default: "true",
    status: "works",
    help:
      "Convert a data directory that etcd wrote, and continue as the same member. If false, such a directory is " +
      'refused. "etcdutl convert-to-etcd" is the way back.',
  },
  {
    name: "check-data-dir",
    kind: "bool",
    default: "false",
    status: "works",
    help:
      "Check the flags and the data directory, print the space that a conversion needs, and exit. It changes " +
      "nothing, and is safe beside a running etcd.",
  },
  {
    name: "max-txn-ops",
    kind: "uint",
    default: "128",
    status: "works",
    help: "Maximum number of operations in each list of a transaction (compare, success and failure).",
  },
  {
    name: "max-request-bytes",
    kind: "uint",
    default: "1572864",
    status: "works",
    help: "Maximum size of a write request, in bytes.",
  },
  {
    name: "max-concurrent-streams",
    kind: "uint32",
    default: "4294967295",
    status: "works",
    help: "Maximum number of open streams on one client connection.",
  },
  {
    name: "max-learners",
    kind: "int",
    default: "1",
    status: "works",
    help: "Maximum number of learners in the cluster.",
  },
  {
    name: "grpc-keepalive-min-time",
    kind: "duration",
    default: "5s",
    status: "works",
    help: "Minimum interval between a client's pings. A client that pings more often is disconnected.",
  },
  {
    name: "grpc-keepalive-interval",
    kind: "duration",
    default: "2h",
    status: "works",
    help: "Idle time after which the server pings a client connection. 0 disables these pings.",
  },
  {
    name: "grpc-keepalive-timeout",
    kind: "duration",
    default: "20s",
    status: "works",
    help: "Time to wait for the response to a ping before closing the connection. 0 means no limit.",
  },
  {
    name: "socket-reuse-port",
    kind: "bool",
    default: "false",
    status: "works",
    help: "Listen with SO_REUSEPORT, so that several processes can share a port.",
  },
  {
    name: "socket-reuse-address",
    kind: "bool",
    default: "false",
    status: "works",
    help: "Listen with SO_REUSEADDR, so that an address in TIME_WAIT can be bound. Kvorum always does this.",
  },
  {
    name: "enable-grpc-gateway",
    kind: "bool",
    default: "true",
    status: "works",
    help: "Serve the API as JSON over HTTP under /v3/.",
  },
  {
    name: "raft-read-timeout",
    kind: "duration",
    default: "5s",
    status: "ignored",
    help: "Read timeout for peer connections. Kvorum uses its own timeouts for them.",
  },
  {
    name: "raft-write-timeout",
    kind: "duration",
    default: "5s",
    status: "ignored",
    help: "Write timeout for peer connections. Kvorum uses its own timeouts for them.",
  },
  {
    name: "feature-gates",
    kind: "feature-gates",
    default: "",
    status: "works",
    help: "Features to enable or disable, as Name=true,Other=false.",
  },
  {
    name: "compatibility",
    kind: "string",
    default: formatMinorVersion(DEFAULT_COMPATIBILITY.release),
    choices: Object.keys(COMPATIBILITIES),
    status: "works",
    help:
      "The etcd release to be compatible with: 3.6 or 3.7. After all members run " +
      '3.7, use "etcdctl downgrade" to return to 3.6. Without this flag, an existing cluster keeps ' +
      "its version.",
  },
] as const satisfies readonly Option[];
