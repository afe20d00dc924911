// Runs oidc-provider. Its sign-in page takes the user's claims as JSON. Two further fields there make it send a faulty
// ID token: `token_overrides` replaces claims, and `wrong_key` signs with a key that the provider does not publish.
const { generateKeyPairSync } = require("node:crypto");
const { readFileSync } = require("node:fs");
const { SignJWT, decodeJwt, decodeProtectedHeader } = require("jose");
const { Provider } = require("oidc-provider");

const { issuer, client, certificates } = JSON.parse(process.argv[2]);
const newKey = () => generateKeyPairSync("rsa", { modulusLength: 2048 }).privateKey;
const key = newKey();
const users = new Map();

const provider = new Provider(issuer, {
  clients: [client],
  jwks: { keys: [key.export({ format: "jwk" })] },
  claims: { email: ["email", "email_verified"], profile: ["groups"] },
  pkce: { required: () => true },
  features: { devInteractions: { enabled: false } },
  findAccount: (_context, sub) => ({ accountId: sub, claims: () => users.get(sub) }),
});

provider.use(async (context, next) => {
  if (!context.path.startsWith("/interaction/")) return next();
  if (!context.query.claims) {
    context.body = '<link rel="icon" href="data:,"><form><input name="claims"></form>';
    return;
  }
  const user = JSON.parse(context.query.claims);
  users.set(user.sub, user);
  const grant = new provider.Grant({ accountId: user.sub, clientId: client.client_id });
  grant.addOIDCScope("openid email profile");
  const success = { login: { accountId: user.sub }, consent: { grantId: await grant.save() } };
  context.redirect(await provider.interactionResult(context.req, context.res, user.error ? user : success));
});

provider.use(async (context, next) => {
  await next();
  const token = context.body?.id_token;
  const user = token && users.get(decodeJwt(token).sub);
  if (!user?.token_overrides && !user?.wrong_key) return;
  context.body.id_token = await new SignJWT({ ...decodeJwt(token), ...user.token_overrides })
    .setProtectedHeader(decodeProtectedHeader(token))
    .sign(user.wrong_key ? newKey() : key);
});

const read = (name) => readFileSync(`${certificates}/${name}`);
const server = certificates
  ? require("node:https").createServer({ cert: read("rooms.pem"), key: read("rooms.key") })
  : require("node:http").createServer();
const { hostname, port } = new URL(issuer);
server.on("request", provider.callback());
server.listen(port, hostname === "localhost" ? "127.0.0.1" : hostname, () => console.log("listening"));
