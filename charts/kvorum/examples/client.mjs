// A Node.js client with a connection Secret mounted at /etc/etcd. It reloads a renewed certificate automatically.
import { readFileSync } from "node:fs";
import { Client, KeySpace } from "@kvorum/client";

const client = new Client({
  endpoints: [readFileSync("/etc/etcd/endpoints", "utf8")],
  tls: { caFile: "/etc/etcd/ca.crt", certFile: "/etc/etcd/tls.crt", keyFile: "/etc/etcd/tls.key" },
});
await new KeySpace(client, "shop/").put("open", "yes");
client.close();
