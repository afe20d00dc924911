// Runs oidc-provider. Its sign-in page takes the user's claims as JSON. Further fields there make it send a faulty
// ID token: `token_overrides` replaces claims, `wrong_key` signs with a key that the provider does not publish,
// `shared_key` signs with the client secret, and `without_token` omits it. `/faults?QUERY` sets faults for all users.
const { generateKeyPairSync } = require("node:crypto");
const { readFileSync } = require("node:fs");
const { SignJWT, decodeJwt, decodeProtectedHeader } = require("jose");
const { Provider } = require("oidc-provider");

const { issuer, client, certificates } = JSON.parse(process.argv[2]);
const newKey = () => generateKeyPairSync("rsa", { modulusLength: 2048 }).privateKey;
const key = newKey();
const users = new Map();
let faults = {};

const provider = new Provider(issuer, {
  clients: [client],
  jwks: { keys: [key.export({ format: "jwk" })] },
  claims: { email: ["email", "email_verified"], profile: ["groups"] },
  pkce: { required: () => true },
  features: { devInteractions: { enabled: false } },
  findAccount: (_context, sub) => ({ accountId: sub, claims: () => users.get(sub) }),
});

provider.use(async (context, next) => {
  if (context.path === "/faults") {
    faults = context.body = context.query;
    return;
  }
  if (faults[context.path]) {
    context.status = Number(faults[context.path]);
    return;
  }
  if (context.path === "/token" && faults.client_auth) {
    const basic = (secret) => `Basic ${btoa(`${client.client_id}:${secret}`)}`;
    const header = context.get("authorization");
    if (header !== (faults.client_auth === "post" ? "" : basic(client.client_secret))) {
      Object.assign(context, { body: { error: "invalid_client" }, status: 401 });
      return;
    }
    if (header) context.req.headers.authorization = basic(encodeURIComponent(client.client_secret));
  }
  await next();
  // Entra ID reports an expired secret only for a valid code.
  if (context.path === "/token" && faults.expired_secret && context.status === 200) {
    Object.assign(context, { body: { error: "invalid_client" }, status: 401 });
  }
  if (context.path === "/jwks" && faults.unusable_keys) {
    const unusable = [{ kty: "RSA", kid: "a" }, { kty: "EC", crv: "P-1", x: "AA", y: "AA" }, { kid: "b" }, null];
    context.body = { keys: [...unusable, ...context.body.keys] };
  }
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
  if (user?.without_token) delete context.body.id_token;
  if (!user?.token_overrides && !user?.wrong_key && !user?.shared_key) return;
  context.body.id_token = await new SignJWT({ ...decodeJwt(token), ...user.token_overrides })
    .setProtectedHeader(user.shared_key ? { alg: "HS512" } : decodeProtectedHeader(token))
    .sign(user.shared_key ? Buffer.from(client.client_secret) : user.wrong_key ? newKey() : key);
});

const read = (name) => readFileSync(`${certificates}/${name}`);
const server = certificates
  ? require("node:https").createServer({ cert: read("rooms.pem"), key: read("rooms.key") })
  : require("node:http").createServer();
const { hostname, port } = new URL(issuer);
server.on("request", provider.callback());
server.listen(port, hostname === "localhost" ? "127.0.0.1" : hostname, () => console.log("listening"));
