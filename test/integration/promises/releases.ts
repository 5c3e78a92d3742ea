import { must } from "../../../server/base/assert.ts";

/** A released commit whose interfaces and data must keep working. */
export interface Release {
  /** The abbreviated hash, which names the release in `interfaces.txt`. */
  readonly name: string;
  readonly commit: string;
  /** The npm command that installs its dependencies. */
  readonly install: "ci" | "install";
  /** Whether the release has an archiver, which writes every change of a cluster to a backup store. */
  readonly hasArchive?: boolean;
  /** Whether the release supports format 2 of the data directory. */
  readonly hasValueFiles?: boolean;
  /** Whether the release reads a policy file and writes audit lines. */
  readonly hasPolicy?: boolean;
  /** Whether the release saves its findings of damage in the data directory. */
  readonly savesFindings?: boolean;
  /** Whether the release supports a standby, and with it format 3 of the data directory. */
  readonly hasStandby?: boolean;
  /** Whether the release retains WAL segments for a member that is behind. */
  readonly retainsSegments?: boolean;
  /** Whether the release compresses backups, whose manifests then have format 2. */
  readonly compressesBackups?: boolean;
  /** Whether the release converts a data directory of etcd in place, and back. */
  readonly convertsEtcdData?: boolean;
  /** Whether the release promotes a standby's member on its own volume. */
  readonly promotesOnVolume?: boolean;
}

/**
 * The releases, oldest first. After adding one, record its interfaces: `npm test -- test/package/releases
 * --update`.
 */
export const RELEASES: readonly Release[] = [
  // `npm ci` refuses this commit's lock file.
  { name: "6f304599", commit: "6f3045996c7dc348d057c986dc311886c35756b2", install: "install" },
  { name: "719ebaf0", commit: "719ebaf0b804b789bb936e8daa35907250cc12e1", install: "ci" },
  {
    name: "99b85943",
    commit: "99b85943dc3af184cc980ef2368008acc9ac0768",
    install: "ci",
    hasArchive: true,
  },
  {
    name: "58d16e21",
    commit: "58d16e21ed5eaf432f648713447dca0e204b4002",
    install: "ci",
    hasArchive: true,
    hasValueFiles: true,
    hasPolicy: true,
  },
  {
    name: "8b92159a",
    commit: "8b92159aab42478c4ebdffe6b779ef071f0fa2e4",
    install: "ci",
    hasArchive: true,
    hasValueFiles: true,
    hasPolicy: true,
    savesFindings: true,
  },
  {
    name: "e79108a9",
    commit: "e79108a95cc5ff344a0cf45fe3e4a5f999e168b1",
    install: "ci",
    hasArchive: true,
    hasValueFiles: true,
    hasPolicy: true,
    savesFindings: true,
    hasStandby: true,
    retainsSegments: true,
    compressesBackups: true,
  },
  {
    name: "e35f926d",
    commit: "e35f926deccb13248f5ffb0bb9e0b888b4c0a836",
    install: "ci",
    hasArchive: true,
    hasValueFiles: true,
    hasPolicy: true,
    savesFindings: true,
    hasStandby: true,
    retainsSegments: true,
    compressesBackups: true,
    convertsEtcdData: true,
    promotesOnVolume: true,
  },
  {
    name: "b60c2525",
    commit: "b60c25256516a9f82476b1953d998d41e3c0f72f",
    install: "ci",
    hasArchive: true,
    hasValueFiles: true,
    hasPolicy: true,
    savesFindings: true,
    hasStandby: true,
    retainsSegments: true,
    compressesBackups: true,
    convertsEtcdData: true,
    promotesOnVolume: true,
  },
];

export const LAST_RELEASE: Release = must(RELEASES.at(-1));
