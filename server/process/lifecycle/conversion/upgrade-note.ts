import type { Compatibility } from "../../../lib/base/compatibility.ts";
import { formatMinorVersion, isOlderVersion, type MinorVersion } from "../../../lib/base/minor-version.ts";
import { isCompatibilityName } from "../../../member/data-dir/conversion/data-release.ts";

/** Says what a member's mode means for the way back, if it is newer than the version of the member's cluster. */
export function upgradeNote(release: MinorVersion, { release: mode }: Compatibility): string | undefined {
  if (!isOlderVersion(release, mode)) return undefined;
  const [old, next] = [formatMinorVersion(release), formatMinorVersion(mode)];
  const alternative = isCompatibilityName(old) ? `. To stay on ${old}, set --compatibility=${old}` : "";
  return (
    `the cluster goes from ${old} to ${next} once every member runs in that mode, and etcd ${old} can then return ` +
    `only after "etcdctl downgrade enable ${old}"${alternative}`
  );
}
