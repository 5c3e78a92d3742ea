import { FAULT_CLIENTS, MAIN_FAULTS } from "../pictures/main-faults.ts";
import type { FigureTable } from "./figure-table.ts";

const rows = Object.fromEntries(MAIN_FAULTS.map((subject) => [subject, { subject }]));
const columns = {
  "Failed calls": { figure: "failed calls" },
  "Failed calls, %": { figure: "failed calls, %" },
  "Lost leases, of 12": { figure: "lost leases" },
  "Longest watch silence, s": { figure: "longest watch silence, s" },
  "Longest write gap, s": { figure: "longest write gap, s" },
};

/** The tables of what clients notice when a member fails. */
export const FAULT_TABLES: Readonly<Record<string, FigureTable>> = {
  "failed-calls": {
    corner: "Failed calls, Kvorum / etcd 3.7.4",
    report: "faults",
    figure: "failed calls",
    rows,
    columns: {
      "One endpoint": { section: FAULT_CLIENTS.balanced },
      "All three endpoints": { section: FAULT_CLIENTS.direct },
    },
  },
  "faults-balanced": { corner: "One endpoint", report: "faults", section: FAULT_CLIENTS.balanced, rows, columns },
  "faults-direct": { corner: "All three endpoints", report: "faults", section: FAULT_CLIENTS.direct, rows, columns },
};
