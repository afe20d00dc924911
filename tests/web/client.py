"""An HTTP client that uses pages like a browser without JavaScript: it keeps cookies, follows links and submits forms.

A field is named by its label, or by a CSS selector that starts with `#` or `[`. Labels, links and buttons are found by
their text or a part of it. A name or selector must match exactly one element, and whitespace in text is collapsed.
"""

from collections.abc import Iterator, Mapping, Sequence
from contextlib import closing
from email.message import Message
from http.client import HTTPConnection
from http.cookies import SimpleCookie
from pathlib import Path
from typing import Final, NamedTuple
from urllib.parse import quote, urldefrag, urlencode, urljoin, urlsplit
from uuid import uuid4

from selectolax.lexbor import LexborHTMLParser, LexborNode

from tests.process.running_cluster import wait_for
from tests.waiting import WITHIN_S

REDIRECTS: Final = (301, 302, 303, 307, 308)
URLENCODED: Final = "application/x-www-form-urlencoded"
FIELDS: Final = "input, select, textarea"
BUTTONS: Final = "button:not([type=button])"
IN_PROGRESS: Final = "#progress [data-each-second]"


class Upload(NamedTuple):
    name: str
    content: bytes


class Response(NamedTuple):
    """A response, after any redirects. `method` and `url` are those of the last request."""

    method: str
    url: str
    status: int
    headers: Message
    content: bytes

    @property
    def text(self) -> str:
        return self.content.decode("utf-8-sig")

    @property
    def filename(self) -> str | None:
        """The name under which a browser saves the response."""
        names = [value for key, value in self.headers.get_params([], "content-disposition") if key == "filename"]
        if not names:
            return None
        if isinstance(names[-1], tuple):  # filename*, which takes precedence
            charset, _, name = names[-1]
            return name.encode("latin-1").decode(charset)
        return names[-1]


class Element:
    """An element of a page. `element["href"]` is an attribute, or None if it is absent."""

    def __init__(self, node: LexborNode) -> None:
        self.node = node

    def __getitem__(self, attribute: str) -> str | None:
        attributes = self.node.attributes
        return attributes[attribute] or "" if attribute in attributes else None

    def __repr__(self) -> str:
        return (self.node.html or "")[:200]

    def find_all(self, selector: str, containing: str = "") -> list[Element]:
        elements = map(Element, self.node.css(selector))
        return [element for element in elements if not containing or containing in element.text()]

    def find(self, selector: str, containing: str = "") -> Element:
        return self._only(self.find_all(selector, containing), f"{selector} {containing}".strip())

    def count(self, selector: str, containing: str = "") -> int:
        return len(self.find_all(selector, containing))

    def text(self, selector: str | None = None) -> str:
        """Return the text of this element, or of the one below it that matches `selector`."""
        node = self.node if selector is None else self.find(selector).node
        return " ".join(node.text().replace("\N{WORD JOINER}", "").split())

    def texts(self, selector: str) -> list[str]:
        return [element.text() for element in self.find_all(selector)]

    def links(self, name: str) -> list[Element]:
        return self._named("a[href]", name)

    def link(self, name: str) -> Element:
        return self._only(_without_repeated_links(self.links(name)), f"the link {name!r}")

    def buttons(self, name: str) -> list[Element]:
        return self._named(BUTTONS, name)

    def field(self, name: str) -> Element:
        if name.startswith(("#", "[")):
            return self.find(name)
        fields = self._named(":is(input, select, textarea)[aria-label]", name)
        for label in self._named("label", name):
            fields.append(self.find(f'[id="{label["for"]}"]') if label["for"] else label.find(FIELDS))
        return self._only(fields, f"the field {name!r}")

    def value(self, name: str) -> str:
        """Return what a text field or a list would submit."""
        return _value_of(self.field(name))

    def is_checked(self, name: str) -> bool:
        return self.field(name)["checked"] is not None

    def _named(self, selector: str, name: str) -> list[Element]:
        """Return the elements that have exactly this accessible name or, failing that, whose name contains it."""
        named = [
            (element["aria-label"] or element.text() or element["title"] or "", element)
            for element in self.find_all(f"{selector}:not([hidden], [hidden] *)")
        ]
        exact = [element for text, element in named if text == name]
        return exact or [element for text, element in named if name in text]

    def _only(self, elements: Sequence[Element], description: str) -> Element:
        assert elements, f"could not find {description} in: {self.text()[:2000]}"
        assert len(elements) == 1, f"{description} matches {len(elements)} elements: {elements[:5]}"
        return elements[0]


class Client(Element):
    """One browser tab. As an `Element`, it is the current page; `response` is the response that the page came from."""

    expects_server_error = False

    def __init__(self, site_url: str, language: str = "es") -> None:
        self.url = self._site_url = site_url
        self.cookies: dict[str, str] = {}
        self._language = language
        self._uploads: dict[str, Upload] = {}

    # -- requests that leave the current page as it is

    def get(self, url: str, headers: Mapping[str, str] | None = None) -> Response:
        return self.request("GET", url, headers=headers)

    def post(self, url: str, fields: Mapping[str, str | Upload] | None = None) -> Response:
        """Post fields without a form, as a script could."""
        items = list((fields or {}).items())
        return self._post(url, items, is_multipart=any(isinstance(value, Upload) for _, value in items))

    def request(
        self, method: str, url: str, body: bytes | None = None, headers: Mapping[str, str] | None = None
    ) -> Response:
        """Send a request and follow its redirects. Fail the test on an internal server error."""
        url = urldefrag(urljoin(self.url, url)).url
        assert url.startswith(self._site_url), f"{url} is on another site"
        all_headers = {
            "Accept-Language": self._language,
            "Cookie": "; ".join(f"{name}={value}" for name, value in self.cookies.items()),
            "Referer": _escaped(self.url),
            **({} if method == "GET" else {"Origin": self._site_url}),
            **(headers or {}),
        }
        with closing(self._connect(urlsplit(url).netloc)) as connection:
            connection.request(method, _escaped(url.removeprefix(self._site_url)), body, all_headers)
            reply = connection.getresponse()
            response = Response(method, url, reply.status, reply.headers, reply.read())
        assert response.status != 500 or self.expects_server_error, f"{method} {url} caused an internal server error"
        for header in response.headers.get_all("Set-Cookie", ()):
            for name, cookie in SimpleCookie(header).items():
                self.cookies[name] = cookie.coded_value
                if cookie["max-age"] == "0":
                    del self.cookies[name]
        if response.status not in REDIRECTS:
            return response
        target = urljoin(url, response.headers["Location"])
        return self.request(method, target, body, headers) if response.status in (307, 308) else self.get(target)

    def _connect(self, address: str) -> HTTPConnection:
        return HTTPConnection(address, timeout=WITHIN_S)

    # -- navigation

    def goto(self, url: str) -> Response:
        return self._show(self.get(url))

    def reload(self) -> Response:
        return self.goto(self.url)

    def click(self, target: str | Element) -> Response:
        """Follow a link or press a button, and return the response. A download leaves the current page as it is."""
        if isinstance(target, str):
            candidates = _without_repeated_links(self._named(f":is(a[href], {BUTTONS})", target))
            target = self._only(candidates, f"the link or button {target!r}")
        if target.node.tag == "a":
            return self.goto(target["href"] or "")
        return self._show(self._submit(target))

    def submit(self) -> Response:
        """Press the page's main button."""
        return self.click(self.find("button.main"))

    def press_enter(self, name: str) -> Response:
        """Submit a field's form with its first button, as the Enter key does."""
        form = self._form_of(self.field(name))
        assert form is not None, f"{name} belongs to no form"
        return self.click(form.find_all(BUTTONS)[0])

    def sign_in(self, link: str) -> None:
        """Type the code of a sign-in link into the page that the link leads to."""
        url, code = urldefrag(link)
        self.goto(url)
        self.fill("#code", code)
        assert self.submit().status == 200, self.text("main")

    # -- forms

    def fill(self, name: str, value: str) -> None:
        field = self.field(name)
        assert field.node.tag in ("input", "textarea") and field["type"] != "hidden", f"cannot type into {field}"
        field.node.attrs["value"] = value

    def select(self, name: str, option: str) -> None:
        """Choose an option of a list by its text or value."""
        options = self.field(name).find_all("option")
        matching = [item for item in options if option in (item.text(), item["value"])]
        _set_flag(options, "selected", self._only(matching, f"the option {option!r} of {name}"))

    def check(self, name: str) -> None:
        field = self.field(name)
        assert field["type"] in ("checkbox", "radio") and field["disabled"] is None, f"cannot check {field}"
        group = self.find_all(f'[type=radio][name="{field["name"]}"]') if field["type"] == "radio" else []
        _set_flag(group, "checked", field)

    def uncheck(self, name: str) -> None:
        _set_flag([self.field(name)], "checked", None)

    def upload(self, name: str, file: Path | Upload) -> None:
        upload = Upload(file.name, file.read_bytes()) if isinstance(file, Path) else file
        self._uploads[self.field(name)["name"] or ""] = upload

    def _show(self, response: Response) -> Response:
        """Make a response the current page. While it shows the progress of an import, reload it as its script does."""
        if response.headers.get_content_disposition() == "attachment":
            return response
        self._load(response)

        def is_finished() -> bool:
            if self.count(IN_PROGRESS):
                self._load(self.get(self.url))
            return not self.count(IN_PROGRESS)

        wait_for(is_finished, f"the end of the work on {self.url}")
        return self.response

    def _load(self, response: Response) -> None:
        self.response, self.url, self._uploads = response, response.url, {}
        self.node = LexborHTMLParser(response.text).root

    def _submit(self, button: Element) -> Response:
        assert button["disabled"] is None, f"{button} is disabled"
        form = self._form_of(button)
        assert form is not None, f"{button} belongs to no form"
        fields = list(self._form_data(form, button))
        action = urljoin(self.url, button["formaction"] or form["action"] or "")
        if (button["formmethod"] or form["method"]) == "post":
            return self._post(action, fields, is_multipart=form["enctype"] == "multipart/form-data")
        return self.get(urlsplit(action)._replace(query=urlencode(fields)).geturl())

    def _form_of(self, control: Element) -> Element | None:
        if control["form"]:
            return self.find(f'form[id="{control["form"]}"]')
        node = control.node.parent
        while node is not None and node.tag != "form":
            node = node.parent
        return None if node is None else Element(node)

    def _form_data(self, form: Element, button: Element) -> Iterator[tuple[str, str | Upload]]:
        """Yield the fields that a browser submits, in the order of the page. Fail if a required one is empty."""
        is_validated = form["novalidate"] is None and button["formnovalidate"] is None
        for control in self.find_all(f":is({FIELDS}, button)[name]:not(:disabled)"):
            owner, name = self._form_of(control), control["name"] or ""
            if owner is None or owner.node.mem_id != form.node.mem_id:
                continue
            if control.node.tag == "button":
                if control.node.mem_id == button.node.mem_id:
                    yield name, control["value"] or ""
            elif control["type"] in ("checkbox", "radio"):
                if control["checked"] is not None:
                    yield name, "on" if control["value"] is None else control["value"]
            else:
                value = self._uploads.get(name) if control["type"] == "file" else _value_of(control)
                assert value or control["required"] is None or not is_validated, f"the field {name} is required"
                yield name, Upload("", b"") if value is None else value

    def _post(self, url: str, fields: Sequence[tuple[str, str | Upload]], *, is_multipart: bool) -> Response:
        fields = [(name, _with_crlf(value) if isinstance(value, str) else value) for name, value in fields]
        if not is_multipart:
            return self.request("POST", url, urlencode(fields).encode(), {"Content-Type": URLENCODED})
        boundary, body = uuid4().hex, b""
        for name, value in fields:
            filename = f'; filename="{value.name}"' if isinstance(value, Upload) else ""
            body += f'--{boundary}\r\nContent-Disposition: form-data; name="{name}"{filename}\r\n\r\n'.encode()
            body += (value.content if isinstance(value, Upload) else value.encode()) + b"\r\n"
        body += f"--{boundary}--\r\n".encode()
        return self.request("POST", url, body, {"Content-Type": f"multipart/form-data; boundary={boundary}"})


def _value_of(field: Element) -> str:
    if field.node.tag == "select":
        options = field.find_all("option[selected]") or field.find_all("option")[:1]
        if not options:
            return ""
        return options[-1].text() if options[-1]["value"] is None else options[-1]["value"]
    if field.node.tag == "textarea" and field["value"] is None:
        return field.node.text()
    return field["value"] or ""


def _set_flag(group: Sequence[Element], attribute: str, chosen: Element | None) -> None:
    """Remove a boolean attribute from the elements of `group`, and give it to `chosen`."""
    for element in group:
        if element[attribute] is not None:
            del element.node.attrs[attribute]
    if chosen is not None:
        chosen.node.attrs[attribute] = attribute


def _without_repeated_links(elements: Sequence[Element]) -> list[Element]:
    return list({element["href"] or element.node.mem_id: element for element in elements}.values())


def _escaped(url: str) -> str:
    return quote(url, safe="%/:=&?~+!$,;'@()*[]|")


def _with_crlf(text: str) -> str:
    return text.replace("\r\n", "\n").replace("\n", "\r\n")
