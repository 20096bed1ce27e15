# Entries of a keys file that accept the tokens of a login service. See "Login services" in docs/guides/access.md.
#
# These settings in `claims` adapt Conclave to a service:
#   aud: azp, aud: client_id   Compares `audience` with that claim instead of `aud`, and refuses a token without it. Use
#                              it only if the tokens have no `aud`, because Conclave then also accepts the tokens that
#                              your app gets for other APIs.
#   role: ""                   Ignores the token's `role`, so that every user gets the one role in `roles`.
#   profile: ""                Ignores the token's `profile`, which in OpenID is the URL of the user's page. Conclave
#                              would read it as a limits profile, so a Cognito user could set it to `large`.
#
# Keep the entry of your service, and replace the words in capitals.
keys:
  # Auth0: an access token for an API that you have registered, requested with that audience
  - issuer: https://TENANT.auth0.com/
    jwks: https://TENANT.auth0.com/.well-known/jwks.json
    audience: API_IDENTIFIER
    claims: {profile: ""}
    roles: [guest]
    rooms: ["app:*"]
  # Clerk: a session token; add {"aud": "conclave"} under "Customize session token"
  - issuer: https://INSTANCE.clerk.accounts.dev
    jwks: https://INSTANCE.clerk.accounts.dev/.well-known/jwks.json
    audience: conclave
    roles: [guest]
    rooms: ["app:*"]
  # Cognito: an access token; for ID tokens, remove aud from claims.
  # Copy your token's iss into both URLs, because its host can differ.
  - issuer: https://cognito-idp.REGION.amazonaws.com/POOL_ID
    jwks: https://cognito-idp.REGION.amazonaws.com/POOL_ID/.well-known/jwks.json
    audience: CLIENT_ID
    claims: {aud: client_id, profile: ""}
    roles: [guest]
    rooms: ["app:*"]
  # Firebase: an ID token
  - issuer: https://securetoken.google.com/PROJECT_ID
    jwks: https://www.googleapis.com/service_accounts/v1/jwk/securetoken@system.gserviceaccount.com
    audience: PROJECT_ID
    roles: [guest]
    rooms: ["app:*"]
  # Keycloak: an access token of a client with an audience mapper that adds "conclave"
  - issuer: https://HOST/realms/REALM
    jwks: https://HOST/realms/REALM/protocol/openid-connect/certs
    audience: conclave
    claims: {profile: ""}
    roles: [guest]
    rooms: ["app:*"]
  # Supabase: an access token of a project with asymmetric signing keys
  - issuer: https://PROJECT.supabase.co/auth/v1
    jwks: https://PROJECT.supabase.co/auth/v1/.well-known/jwks.json
    audience: authenticated
    claims: {role: ""}
    roles: [guest]
    rooms: ["app:*"]
