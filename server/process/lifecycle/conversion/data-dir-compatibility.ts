import type { Config } from "../../config/config.ts";
import { readConversionMarker } from "../../../member/data-dir/conversion/conversion-marker.ts";
import { isEtcdDataDir, readKeptMode } from "../../../member/data-dir/conversion/inspect-etcd-data.ts";
import { readKeptCompatibility } from "../../../member/data-dir/conversion/kept-compatibility.ts";
import { nodeDisk } from "../../../storage/disk/node-disk.ts";
import { resolveDataFolder } from "../start-member.ts";
import { readBesideEtcd } from "./read-beside-etcd.ts";

/**
 * Returns the value of --compatibility that keeps the cluster's version, if the data directory is etcd's or was converted
 * from it. It changes nothing, and throws if the version of etcd's data is unreadable or unsupported.
 */
export async function dataDirCompatibility(config: Config): Promise<string | undefined> {
  const folder = resolveDataFolder(config);
  const conversion = await readConversionMarker(nodeDisk, folder);
  if (conversion) return conversion.release;
  if (!(await isEtcdDataDir(nodeDisk, folder))) return readKeptCompatibility(nodeDisk, folder);
  if (!config.convertsEtcdData) return undefined;
  const source = { disk: nodeDisk, folder, dropsV2Data: config.dropsV2Data };
  return readBesideEtcd(folder, () => readKeptMode(source));
}
