import { WriteTxn } from "../../server/mvcc/write-txn.ts";

/**
 * Loaded before a server's own code (`--import`): writing the key "poison" is a bug there. With `?member=NAME` at the end of
 * its URL only for the member of that name.
 */
const targetMember = new URL(import.meta.url).searchParams.get("member");
if (targetMember === null || process.argv.includes(targetMember)) {
  const put = Reflect.get(WriteTxn.prototype, "put");
  WriteTxn.prototype.put = function (this: WriteTxn, key, value, lease) {
    if (Buffer.from(key).toString() === "poison") throw new TypeError("a planted fault");
    Reflect.apply(put, this, [key, value, lease]);
  };
}
