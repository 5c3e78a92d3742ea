import { WriteTxn } from "#/server/state/mvcc/write-txn.ts";

/**
 * A preload script for a server (`--import`) that injects a bug: writing the key "poison" throws. If this module's URL
 * ends in `?member=NAME`, only the member with that name is affected.
 */
const targetMember = new URL(import.meta.url).searchParams.get("member");
if (targetMember === null || process.argv.includes(targetMember)) {
  const put = Reflect.get(WriteTxn.prototype, "put");
  WriteTxn.prototype.put = function (this: WriteTxn, key, value, lease) {
    if (Buffer.from(key).toString() === "poison") throw new TypeError("a planted fault");
    Reflect.apply(put, this, [key, value, lease]);
  };
}
