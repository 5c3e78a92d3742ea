import { archive, backup, descent, restored } from "./kinds/backups.ts";
import { converted, halfConvertedToEtcd, halfConvertedToKvorum } from "./kinds/conversions.ts";
import {
  crashed,
  crashedInLargeEntry,
  formerStandby,
  podVolume,
  savedIndex,
  separateWal,
  stopped,
} from "./kinds/data-dirs.ts";
import { tableFinding, valueFinding } from "./kinds/findings.ts";
import { claims, customResources } from "./kinds/kubernetes-objects.ts";
import { policy } from "./kinds/policy.ts";
import { promotion } from "./kinds/promotion.ts";
import { retainedWal } from "./kinds/retained-wal.ts";
import { seeding } from "./kinds/seeding.ts";
import { sites } from "./kinds/sites.ts";
import type { SampleKind } from "./sample.ts";

/** The kinds of data that later builds must open, by the names that their stored samples have. */
export const SAMPLE_KINDS: Readonly<Record<string, SampleKind>> = {
  stopped,
  "stopped-without-value-files": { check: stopped.check },
  // A member of format 4 was killed while it added checksums to the rows of format 1.
  "half-migrated": { check: stopped.check },
  crashed,
  "crashed-in-large-entry": crashedInLargeEntry,
  "separate-wal": separateWal,
  "former-standby": formerStandby,
  "saved-index": savedIndex,
  "pod-volume": podVolume,
  backup: backup(),
  "compressed-backup": backup("zstd"),
  descent,
  restored,
  archive,
  policy,
  "value-finding": valueFinding,
  "table-finding": tableFinding,
  "stopped-sites": sites("stop"),
  "crashed-sites": sites("kill"),
  "retained-wal": retainedWal,
  converted,
  "half-converted-to-kvorum": halfConvertedToKvorum,
  "uncommitted-conversion-to-etcd": halfConvertedToEtcd("before"),
  "committed-conversion-to-etcd": halfConvertedToEtcd("after"),
  promotion,
  claims,
  seeding,
  "custom-resources": customResources,
};
