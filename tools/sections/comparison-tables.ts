import { RATIO, type FigureTable, type Selector } from "./figure-table.ts";

/** The cases of `steady` that measure latency, in their reports. */
export const STEADY = {
  one: { report: "steady-one-three", subject: "one member, 500 updates per second" },
  three: { report: "steady-one-three", subject: "three members, 150 updates per second" },
  zones: { report: "steady-zones", subject: "three members, 2 ms apart, 75 updates per second" },
  regions: { report: "steady-regions", subject: "three members, 10 ms apart, 100 updates per second" },
  lists: { report: "steady-lists", subject: "three members with lists, 50 updates per second" },
} as const;

/** The cases of `steady` that measure the cost of a small cluster. */
const SMALL = { report: "steady-small", subject: "one member with a small store, 100 updates per second" };
const IDLE = { report: "steady-idle", subject: "three idle members" };

/** The figures that several tables show. */
export const FIGURES = {
  cpu: { figure: "CPU of a member, % of a core" },
  memory: { figure: "anonymous memory of a member, MiB" },
  list: { figure: "namespace list, median ms" },
  rate: { figure: "per second, warm" },
  time: { figure: "time, s" },
  served: { figure: "time until all agents are served, s" },
  wait: { figure: "bystander's longest wait, ms" },
} as const;

const subjects = (labels: Readonly<Record<string, string>>, figure?: string): Readonly<Record<string, Selector>> =>
  Object.fromEntries(
    Object.entries(labels).map(([label, subject]) => [label, { subject, ...(figure !== undefined && { figure }) }]),
  );

const steady = {
  rows: Object.fromEntries(Object.entries(STEADY).map(([name, source]) => [`\`${name}\``, source])),
  columns: {
    "Median update, ms": { figure: "update, median ms" },
    "p99 update, ms": { figure: "update, p99 ms" },
    "Median list, ms": FIGURES.list,
    "CPU of a member, % of a core": FIGURES.cpu,
    "Anonymous memory, MiB": FIGURES.memory,
    "Bytes written per byte of value": { figure: "bytes that a member writes per byte of value" },
  },
};

const productionColumns = {
  "100,000 keys of 1 KiB": { report: "production-100000x1024" },
  Ratio: { report: "production-100000x1024", ...RATIO },
  "Ratio with 4 KiB": { report: "production-100000x4096", ...RATIO },
  "Ratio with a million keys": { report: "production-1000000x1024", ...RATIO },
};
const maintenance = {
  Compaction: "compaction",
  Snapshot: "snapshot",
  HashKV: "HashKV",
  Defragmentation: "defragmentation",
};
const FILL = "fill, transactions of 100 puts";
const RESTART = "restart after kill -9";

/** The tables of the benchmarks that compare Kvorum with etcd figure by figure. */
export const COMPARISON_TABLES: Readonly<Record<string, FigureTable>> = {
  steady: { corner: "Kvorum / etcd 3.7.4", ...steady },
  "steady-ratios": { corner: "Kvorum ÷ etcd", ...steady, ...RATIO },
  "small-clusters": {
    corner: "A member",
    rows: {
      "`small`: anonymous memory, MiB": { ...SMALL, ...FIGURES.memory },
      "The same after the rest": { ...SMALL, figure: "the same after the quiet time, MiB" },
      "`small`: CPU, % of a core": { ...SMALL, ...FIGURES.cpu },
      "`idle`: anonymous memory, MiB": { ...IDLE, ...FIGURES.memory },
      "`idle`: CPU, % of a core": { ...IDLE, ...FIGURES.cpu },
    },
    columns: { "Kvorum / etcd 3.7.4": {}, Ratio: RATIO },
  },
  "control-plane": {
    corner: "Kvorum / etcd 3.7.4",
    report: "control-plane",
    rows: subjects({
      Start: "start",
      "Create nodes and pods": "create nodes and pods",
      Rollout: "rollout",
      "Restart the API server": "restart the API server",
      "Delete a namespace": "delete a namespace",
      "Quiet end": "quiet end",
      Total: "total",
    }),
    columns: {
      "CPU time, s": { figure: "CPU time of the store, s" },
      "Its ratio": { figure: "CPU time of the store, s", ...RATIO },
      "Median anonymous memory, MiB": { figure: "anonymous memory of a member, median MiB" },
      "Mean request, ms": { figure: "store request, mean ms" },
    },
  },
  "production-rates": {
    corner: "Per second",
    ...FIGURES.rate,
    rows: subjects({
      "Transactions of 100 puts": FILL,
      "Random gets, 100 clients": "random get, 100 clients",
      "Random gets, one client": "random get, one client",
      "Kubernetes updates": "Kubernetes update",
      "Watched puts": "watched put",
      Pages: "page of 500 keys",
      "Namespace lists": "namespace list",
      "Puts with 5 ms syncs": "put with 5 ms syncs, 100 clients",
    }),
    columns: productionColumns,
  },
  "production-times": {
    corner: "Seconds",
    ...FIGURES.time,
    rows: subjects({ ...maintenance, Restart: RESTART }),
    columns: productionColumns,
  },
  "production-waits": {
    corner: "Writer's longest wait, ms",
    figure: "writer's longest wait, ms",
    rows: subjects(maintenance),
    columns: productionColumns,
  },
  "production-sizes": {
    corner: "MiB",
    rows: {
      ...subjects(
        { "Anonymous memory after the fill": FILL, "After the lists": "namespace list", "After the restart": RESTART },
        "anonymous memory afterwards, MiB",
      ),
      ...subjects({ "Disk after the fill": FILL, "After maintenance": "defragmentation" }, "disk afterwards, MiB"),
    },
    columns: productionColumns,
  },
  "crowd-phases": {
    corner: "Phase",
    report: "crowd",
    rows: subjects({
      "All agents connect": "connect",
      Steady: "steady",
      "A follower is killed": "lose a follower",
      "The leader is killed": "lose the leader",
      "Rolling restart": "rolling restart",
      "All agents vanish": "vanish",
    }),
    columns: {
      "Failed calls": { figure: "calls failed" },
      "Time until all agents are served, s": FIGURES.served,
      "A bystander's longest wait, ms": FIGURES.wait,
    },
  },
  "crowd-costs": {
    corner: "Cost",
    report: "crowd",
    rows: {
      "Memory per agent, KiB": { subject: "steady", figure: "memory per agent, KiB" },
      "CPU of all members in the steady phase, % of a core": {
        subject: "steady",
        figure: "CPU of all members, % of a core",
      },
      "CPU time of a renewal through a follower, on both members, µs": {
        subject: "5,000 leases through a follower",
        figure: "CPU per renewal on both together, µs",
      },
      ...subjects(
        { "CPU time of a new connection, µs": "5,000 connections to one member" },
        "server CPU per operation, µs",
      ),
      ...subjects(
        { "CPU with 5,000 idle connections, % of a core": "5,000 connections to one member" },
        "CPU while they are idle, % of a core",
      ),
    },
    columns: { "Kvorum / etcd": {} },
  },
  "crowd-bursts": {
    corner: "Burst",
    report: "crowd",
    rows: {
      ...subjects(
        {
          "2,000 watches resume over 20,000 revisions": "2,000 watches resume over 20,000 revisions",
          "10,000 watches do": "10,000 watches resume over 20,000 revisions",
        },
        "time until the last event, s",
      ),
      ...subjects(
        { "One client creates 10,000 watches": "one client creates 10,000 watches" },
        "time until the last watch exists, s",
      ),
    },
    columns: { "Time, s": {}, "A bystander's longest wait, ms": FIGURES.wait },
  },
  cores: {
    corner: "CPU time per operation, µs",
    report: "cores",
    figure: "the same as CPU per operation, µs",
    rows: subjects({
      Get: "gets, 100 clients",
      "Kubernetes update with three watchers": "Kubernetes updates with three watchers, 100 clients",
      "List of 500 values of 6 KB": "lists of 500 values of 6 KB, 4 clients",
      "Event for one of 150 connections": "events for 150 watchers on their own connections, 4 puts a second",
      "New connection with one read": "new connections",
    }),
    columns: {
      "Main thread alone": { show: "Without threads" },
      "Main thread beside two I/O threads": { show: "Kvorum" },
      "The busier I/O thread": { figure: "CPU per operation of the busiest I/O thread, µs", show: "Kvorum" },
      "etcd 3.7.4 in all": { show: "etcd" },
    },
  },
  replicated: {
    corner: "Figure",
    report: "replicated-3gb",
    rows: {
      ...subjects(
        {
          "Snapshot, s": "snapshot",
          "Restore, s": "restore",
          "Catch-up of the second member, s": "catch-up of the second member",
          "Catch-up of the third member, s": "catch-up of the third member",
        },
        "time, s",
      ),
      "Bytes that the absent follower receives per byte missed": {
        subject: "absent follower",
        figure: "bytes received per byte missed",
      },
      "Updates per second before the compaction": {
        subject: "Kubernetes updates",
        figure: "per second before the compaction",
      },
      "The same during it": { subject: "Kubernetes updates", figure: "per second during the compaction" },
      "The compaction, s": { subject: "Kubernetes updates", figure: "the compaction, s" },
    },
    columns: { "Kvorum / etcd 3.7.4": {}, Ratio: RATIO },
  },
  tenants: {
    corner: "The quiet tenant's p99, ms",
    report: "tenants",
    figure: "quiet tenant's update, p99 ms",
    rows: subjects({
      Alone: "alone",
      "16 clients list 4 MB": "16 clients list 4 MB",
      "50 clients keep replacing 5,000 watches": "50 clients replace up to 5,000 watches",
      "200 clients put 1 KiB": "200 clients put 1 KiB",
    }),
    columns: {
      "etcd 3.7.4": { show: "etcd" },
      "Kvorum without limits": { show: "Kvorum without limits" },
      "Kvorum with limits": { show: "Kvorum with limits" },
    },
  },
  "tenants-cpu": {
    corner: "Policy",
    report: "tenants",
    rows: subjects({
      "1,000 tenants, each below half of its quotas": "1,000 tenants under quotas",
      "Every write audited": "every write audited",
    }),
    columns: { "CPU time per put, relative to no policy": { show: "Ratio" } },
  },
  archive: {
    corner: "Figure",
    report: "archive",
    rows: subjects({
      "The member's CPU time per put without the archiver, µs": "members' CPU time per put without the archiver, µs",
      "The same with it, µs": "members' CPU time per put with the archiver, µs",
      "The archiver's peak memory, MiB": "archiver's peak RSS under the load, MiB",
      "Writes lost with the whole cluster just before an upload, s": "writes lost with the members and the archiver, s",
      "An ordinary backup, s": "ordinary backup, s",
      "A rebuild, s": "rebuild, s",
      "The list of segments for 30 days, MiB": "list of 30 days, MiB",
    }),
    columns: { Median: { show: "Median" } },
  },
};
