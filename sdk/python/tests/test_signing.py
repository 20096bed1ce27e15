import asyncio
import time

import pytest
from aiohttp import web
from nodes import SECRET, WEBHOOK_SECRET
from test_readme import readme_code

import conclave
from conclave import ConclaveError

CLAIMS = {"key_id": "app", "secret": SECRET, "user": "ada", "room": "r", "role": "guest"}
OTHER_SECRET = "whsec_" + "b3RoZXIh" * 5


async def test_a_node_accepts_a_token_for_its_rooms_only(secure, name):
    claims = {"secret": f"{SECRET}\n", "room": [name], "name": "Äda", "ref": "u7", "variables": {"group": "red"}}
    token = conclave.sign_token(**CLAIMS | claims)
    async with secure.join(name, token=token) as room:
        assert [(p.user, p.role, p.name, p.ref) for p in room.peers] == [("ada", "guest", "Äda", "u7")]
    with pytest.raises(ConclaveError, match="forbidden"):
        await secure.join("another", token=token)


@pytest.mark.parametrize("bad", [{"secret": "short"}, {"secret": WEBHOOK_SECRET}, {"user": 7}, {"ttl": 90_000}])
def test_tokens_that_no_node_would_accept_are_not_signed(bad):
    with pytest.raises(ConclaveError, match=f"bad_request: {next(iter(bad))}"):
        conclave.sign_token(**CLAIMS | bad)


async def test_a_real_delivery_is_verified_and_forged_ones_are_not(secure, name, monkeypatch):
    deliveries = asyncio.Queue()

    async def receive(request):
        deliveries.put_nowait((await request.read(), request.headers))
        return web.Response(status=204)

    runner = web.ServerRunner(web.Server(receive))
    await runner.setup()
    await web.TCPSite(runner, "127.0.0.1", 0).start()
    url = f"http://127.0.0.1:{runner.addresses[0][1]}"
    secure.request("PUT", f"/v1/webhooks/{name}", {"url": url, "key": "results", "rooms": name})
    room = secure.client.room(name)
    room.open()
    room.set("winner", "pizza")
    room.end()
    body, headers = await deliveries.get()
    await runner.cleanup()

    event = conclave.verify_webhook(body, headers, secret=[OTHER_SECRET, WEBHOOK_SECRET])
    assert (event["type"], event["data"]["stores"]["default"]["winner"]["value"]) == ("session.ended", "pizza")

    def refusal(body=body, secret=WEBHOOK_SECRET, **changed):
        fields = {k.lower(): v for k, v in headers.items()} | {f"webhook-{k}": v for k, v in changed.items()}
        with pytest.raises(ConclaveError) as caught:
            conclave.verify_webhook(body, fields, secret=secret)
        return caught.value.details.get("reason", caught.value.code)

    assert refusal(body.replace(b"pizza", b"soup")) == refusal(secret=OTHER_SECRET) == "signature"
    assert refusal(id="another") == refusal(timestamp="1") == refusal(signature="v1,") == "signature"
    assert refusal(timestamp="soon") == refusal(signature="é") == "malformed"
    assert refusal(signature="") == "missing"
    assert refusal(body.decode()) == refusal(secret="") == refusal(secret=None) == "bad_request"
    later = time.time() + 600
    monkeypatch.setattr(time, "time", lambda: later)
    assert refusal() == "expired"
    monkeypatch.undo()
    assert readme_receiver()(body, headers) == 204
    assert readme_receiver()(b"{}", headers) == 401


def readme_receiver():
    names = {"conclave": conclave, "WEBHOOK_SECRET": WEBHOOK_SECRET}
    exec(readme_code("def receive"), names)
    return names["receive"]
