"""The README's code, the example, and the installation. test_signing.py runs the README's webhook receiver."""

import os
import re
import subprocess
import sys
import textwrap
from types import SimpleNamespace

import pytest
from nodes import PACKAGE, SECRET, token

import conclave

JOIN_WITH_TLS = """
import asyncio, importlib.metadata, importlib.resources, ssl, sys
import conclave

async def main(server, ca_file, token):
    tls = ssl.create_default_context(cafile=ca_file)
    async with conclave.join("installed", servers=server, token=token, ssl=tls, timeout=120) as room:
        await room.set("k", importlib.metadata.version("conclave-client"))
        print(room["k"])

assert conclave.__file__.startswith(sys.prefix)
assert importlib.resources.files("conclave").joinpath("py.typed").is_file()
asyncio.run(main(*sys.argv[1:]))
"""


def readme_code(marker):
    blocks = re.findall(r"```python\n(.*?)```", (PACKAGE / "README.md").read_text(), re.DOTALL)
    assert len(blocks) == 9, "each block of the README needs a test"
    [block] = [block for block in blocks if marker in block]
    return block


def run(*command, **options):
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True, **options).stdout


def test_two_clients(node, capsys):
    exec(readme_code("async def main").replace("http://127.0.0.1:7400", node.servers[0]), {})
    assert capsys.readouterr().out == "Welcome\n2\n"


async def test_lock(node):
    names = {"conclave": conclave, "SERVERS": node.servers}
    exec("async def main():\n" + textwrap.indent(readme_code("transcriber"), "    "), names)
    await names["main"]()
    assert node.client.room("standup").get("transcript") == ["Good morning"]


async def test_large_room(node, capsys):
    names = {"conclave": conclave, "SERVERS": node.servers}
    exec("async def main():\n" + textwrap.indent(readme_code("keynote"), "    "), names)
    await names["main"]()
    assert capsys.readouterr().out == "1 ['I have voted']\n{'pizza': 1}\n"


@pytest.mark.parametrize(("marker", "output"), [("close_poll", "1\n"), ("class-8", "30\n")])
async def test_transactions(node, capsys, marker, output):
    names = {"conclave": conclave, "SERVERS": node.servers}
    exec("async def main():\n" + textwrap.indent(readme_code(marker), "    "), names)
    await names["main"]()
    assert capsys.readouterr().out == output


def test_blocking(node, capsys):
    exec(readme_code("class-7"), {"conclave": conclave, "SERVERS": node.servers})
    assert capsys.readouterr().out == "29\n"


def test_task(node):
    names = {"conclave": conclave, "SERVERS": node.servers, "app": SimpleNamespace(task=lambda **_: lambda task: task)}
    exec(readme_code("@app.task"), names)
    with names["client"]:
        names["bill"]("order-1")
    assert node.client.room("billing").get("order-1") == "billed"


async def test_tokens(secure, name, monkeypatch):
    monkeypatch.setenv("SSL_CERT_FILE", str(secure.ca_file))
    names = {"conclave": conclave, "SERVERS": secure.servers, "SECRET": SECRET}
    exec(readme_code("def token_for"), names)
    async with secure.join(name, token=names["token_for"]("bob", name)):
        with names["backend"] as backend:
            assert [peer.user for peer in backend.room(name).peers()] == ["bob"]


def test_example(node):
    environment = os.environ | {"CONCLAVE_SERVER": node.servers[0], "PYTHONPATH": str(PACKAGE / "src")}
    output = run(sys.executable, PACKAGE / "examples/standup.py", env=environment)
    assert re.fullmatch(r"\w+ has counted the votes\nlunch is pizza\n", output)


@pytest.mark.parametrize("source", ["git", "wheel"])
def test_installation(source, secure, tmp_path):
    if source == "git":
        commit = run("git", "rev-parse", "HEAD", cwd=PACKAGE).strip()
        url = PACKAGE.parent.parent.as_uri().replace("file://", "file://localhost")  # older pips need a host
        requirement = f"conclave-client @ git+{url}@{commit}#subdirectory=sdk/python"
    else:
        run(sys.executable, "-m", "build", "--no-isolation", "--outdir", tmp_path, PACKAGE)  # by way of the sdist
        [requirement] = tmp_path.glob("*.whl")
    run(sys.executable, "-m", "venv", "--without-pip", tmp_path / "venv")
    python = tmp_path / "venv/bin/python"
    run(sys.executable, "-m", "pip", "--python", python, "install", "--quiet", "--no-compile", requirement)
    output = run(python, "-I", "-c", JOIN_WITH_TLS, secure.servers[0], secure.ca_file, token("guest"), cwd=tmp_path)
    assert output == f"{conclave.__version__}\n"
