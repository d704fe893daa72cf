// Runs the npm package oidc-provider on loopback. Arguments: the port, and more redirect URIs.
import Provider from "oidc-provider";

const [port, ...redirects] = process.argv.slice(2);
const GROUPS = {anna: ["platform"], vera: ["shop"]};
const provider = new Provider(`http://127.0.0.1:${port}`, {
  clients: [{
    client_id: "warren",
    application_type: "native",
    token_endpoint_auth_method: "none",
    grant_types: ["authorization_code", "urn:ietf:params:oauth:grant-type:device_code"],
    redirect_uris: ["http://127.0.0.1/callback", ...redirects],
  }],
  claims: {openid: ["sub"], email: ["email", "email_verified"], groups: ["groups"]},
  features: {deviceFlow: {enabled: true}},
  findAccount: (_, sub) => ({
    accountId: sub,
    claims: () => ({sub, email: `${sub}@shop.example`, email_verified: true, groups: GROUPS[sub]}),
  }),
});
// Its pages would load a font from the internet.
provider.use(async (context, next) => {
  await next();
  if (typeof context.body === "string") context.body = context.body.replace(/@import url\(.*?\);/g, "");
});
provider.listen(Number(port), "127.0.0.1");
