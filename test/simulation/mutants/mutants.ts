import { ACCESS_MUTANTS } from "./lists/access.ts";
import { COMMIT_MUTANTS } from "./lists/commits.ts";
import { DEFAULT_MUTANTS } from "./lists/defaults.ts";
import { DISASTER_MUTANTS } from "./lists/disasters.ts";
import { EARLY_COMMIT_MUTANTS } from "./lists/early-commits.ts";
import { ETCD_PEER_MUTANTS } from "./lists/etcd-peers.ts";
import { GUARD_MUTANTS } from "./lists/guards.ts";
import { LEASE_MUTANTS } from "./lists/leases.ts";
import { PIECE_MUTANTS } from "./lists/pieces.ts";
import { PROPOSAL_MUTANTS } from "./lists/proposals.ts";
import { READ_MUTANTS } from "./lists/reads.ts";
import { SEEDING_MUTANTS } from "./lists/seeding.ts";
import { STANDBY_MUTANTS } from "./lists/standby.ts";
import { STORE_MUTANTS } from "./lists/stores.ts";
import { VOTE_MUTANTS } from "./lists/votes.ts";
import type { Mutant } from "./mutant.ts";

/** The bugs that `npm run verify -- mutants` plants. */
export const MUTANTS: readonly Mutant[] = [
  ...COMMIT_MUTANTS,
  ...EARLY_COMMIT_MUTANTS,
  ...VOTE_MUTANTS,
  ...READ_MUTANTS,
  ...PROPOSAL_MUTANTS,
  ...LEASE_MUTANTS,
  ...STANDBY_MUTANTS,
  ...ETCD_PEER_MUTANTS,
  ...STORE_MUTANTS,
  ...PIECE_MUTANTS,
  ...DISASTER_MUTANTS,
  ...SEEDING_MUTANTS,
  ...ACCESS_MUTANTS,
  ...GUARD_MUTANTS,
  ...DEFAULT_MUTANTS,
];
