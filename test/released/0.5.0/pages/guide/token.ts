// token.ts
import { SignJWT } from "jose";

process.loadEnvFile();
const [user = "ann", may = "call,query,watch"] = process.argv.slice(2);
const token = await new SignJWT({ sub: user, aud: "polls", grants: [{ may: may.split(",") }] })
  .setProtectedHeader({ alg: "HS256" })
  .setExpirationTime("7d")
  .sign(Buffer.from(process.env["TOKEN_SECRET"]!));
console.log(token);
