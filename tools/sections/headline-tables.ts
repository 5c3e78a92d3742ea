import { FIGURES, STEADY } from "./comparison-tables.ts";
import { RATIO, type FigureTable } from "./figure-table.ts";

const { cpu, list, rate, time, served, wait } = FIGURES;
const production = (subject: string) => ({ report: "production-100000x1024", subject }) as const;
const crowd = (subject: string) => ({ report: "crowd", subject }) as const;
const controlPlane = (figure: string) => ({ report: "control-plane", subject: "total", figure }) as const;

const PLANE_CPU = controlPlane("CPU time of the store, s");
const PLANE_MEMORY = controlPlane("anonymous memory of a member, median MiB");
const FILL = { ...production("fill, transactions of 100 puts"), ...rate };
const RESTART = { ...production("restart after kill -9"), ...time };
const FEATURE_RATIOS = { "CPU time": { show: "Kvorum ÷ etcd, CPU time" }, Time: { show: "Kvorum ÷ etcd, time" } };

/** The tables that summarize several benchmarks, for the README and docs/performance.md. */
export const HEADLINE_TABLES: Readonly<Record<string, FigureTable>> = {
  headline: {
    corner: "Kvorum ÷ etcd 3.7.4, lower is better",
    report: "features",
    rows: {
      "The geometric mean of 55 features": { subject: "Core features, large input" },
      "The newest ten of 100,000 keys": { subject: "newest ten, large" },
      "A count of those keys": { subject: "count of all keys, large" },
      "A get of 1 MB": { subject: "get of a large value, large" },
      "A snapshot": { subject: "snapshot, large" },
      "`etcdutl snapshot restore`": { subject: "etcdutl snapshot restore, large" },
      HashKV: { subject: "HashKV, large" },
    },
    columns: FEATURE_RATIOS,
  },
  features: {
    corner: "Kvorum ÷ etcd",
    report: "features",
    rows: {
      "The geometric mean of 55 features": { subject: "Core features, large input" },
      "The newest ten keys": { subject: "newest ten, large" },
      "A get of 1 MB": { subject: "get of a large value, large" },
      "A list without values": { subject: "list of all keys without values, large" },
      "A watch that replays history": { subject: "watch that replays history, large" },
      "A snapshot": { subject: "snapshot, large" },
      "`etcdutl snapshot restore`": { subject: "etcdutl snapshot restore, large" },
      HashKV: { subject: "HashKV, large" },
    },
    columns: FEATURE_RATIOS,
  },
  "etcd-ahead": {
    corner: "etcd is ahead in",
    rows: {
      "CPU time under [a real control plane](performance/steady.md#a-real-control-plane)": PLANE_CPU,
      "Memory under it": PLANE_MEMORY,
      "CPU time of three members under [steady traffic](performance/steady.md)": { ...STEADY.three, ...cpu },
      "Their memory": { ...STEADY.three, ...FIGURES.memory },
      "The median time of an update in it": { ...STEADY.three, figure: "update, median ms" },
      "The time of a namespace list under light load": { ...STEADY.lists, ...list },
      "The time until [1,000 clients](performance/crowds.md) that connect at once are served": {
        ...crowd("connect"),
        ...served,
      },
      "The same after a follower is killed": { ...crowd("lose a follower"), ...served },
      "The same after a graceful restart": { ...crowd("rolling restart"), ...served },
      "A bystander's longest wait beside those clients": { ...crowd("steady"), ...wait },
      "The same while one client creates 10,000 watches": { ...crowd("one client creates 10,000 watches"), ...wait },
      "The time to resume 2,000 watches": {
        ...crowd("2,000 watches resume over 20,000 revisions"),
        figure: "time until the last event, s",
      },
      "CPU time of a new connection": {
        ...crowd("5,000 connections to one member"),
        figure: "server CPU per operation, µs",
      },
      "The rate of [transactions of 100 puts](performance/production.md)": FILL,
      "Memory after saturating lists of 100,000 keys": {
        ...production("namespace list"),
        figure: "anonymous memory afterwards, MiB",
      },
      "A writer's longest wait during their compaction": {
        ...production("compaction"),
        figure: "writer's longest wait, ms",
      },
      "The time of a restart with them": RESTART,
    },
    columns: { "Kvorum ÷ etcd": RATIO },
  },
};
