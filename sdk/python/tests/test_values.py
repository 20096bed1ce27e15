import copy
import http.client
import json
from contextlib import closing

VALUE = '{"big":12345678901234567891,"price":1.5,"pi":3.14159265358979323846,"far":1e999,"text":"😀 \\ud83d","long":%s}'


def raw(node, method, room, key, body=None):
    with closing(http.client.HTTPConnection("127.0.0.1", node.ports[0])) as connection:
        query = "" if body else "?raw=true"
        connection.request(method, f"/v1/rooms/{room}/stores/default/keys/{key}{query}", body and body.encode())
        return connection.getresponse().read().decode().strip()


async def test_both_clients_write_back_every_digit_that_they_have_read(node, backend):
    text = VALUE % ("7" * 5000)
    raw(node, "PUT", backend.name, "k", text)
    backend.set("blocking", copy.deepcopy(backend.get("k")))
    async with node.join(backend.name) as room:
        value = await room.change("k", lambda old: old)
    assert raw(node, "GET", backend.name, "k") == raw(node, "GET", backend.name, "blocking") == text
    assert (value["big"], value["price"] * 2, value["text"]) == (12345678901234567891, 3, "😀 \ud83d")
    assert json.dumps(value["price"]) == "1.5"


async def test_a_fraction_that_loses_nothing_is_a_plain_float(node, backend):
    raw(node, "PUT", backend.name, "k", "[1.50,1e3,1E-7,0.10,-0.0,1e99999999999999999999]")
    async with node.join(backend.name) as room:
        for numbers in (room["k"], backend.get("k")):
            assert [type(number) is float for number in numbers] == [True] * 5 + [False]
