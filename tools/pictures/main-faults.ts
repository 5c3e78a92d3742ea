/** The headings of two clients in the report of the faults. A Service, as the operator hands out, is a load balancer. */
export const FAULT_CLIENTS = {
  balanced: "etcd's Go client behind a load balancer that checks /readyz every 2 s",
  direct: "etcd's Go client with all three endpoints",
} as const;

/** The faults that the manual's tables and charts show. The report has the others. */
export const MAIN_FAULTS: readonly string[] = [
  "The leader's process is killed",
  "The leader loses its peers",
  "A follower loses its peers",
  "The leader's disk stalls",
  "The leader's machine vanishes",
];
