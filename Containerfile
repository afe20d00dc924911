# A whole cluster and its web interface in one container; see docs/operate/install.md.
# BASE can be any image based on Debian with Python 3.15 or newer and its venv module.
ARG BASE=python:3.15-slim

FROM ${BASE} AS build
ENV PIP_NO_CACHE_DIR=1 PIP_DISABLE_PIP_VERSION_CHECK=1
WORKDIR /src
COPY requirements.lock requirements-build.lock ./
RUN python3 -m venv /opt/aulario \
 && /opt/aulario/bin/pip install --require-hashes --only-binary :all: -r requirements.lock
# Left to itself, pip would download an unpinned build backend.
RUN python3 -m venv /opt/build \
 && /opt/build/bin/pip install --require-hashes --only-binary :all: -r requirements-build.lock
COPY . .
RUN /opt/build/bin/hatchling build --target wheel \
 && /opt/aulario/bin/pip install --no-index --no-deps dist/*.whl

FROM ${BASE}
RUN apt-get update \
 && apt-get install --yes --no-install-recommends tini \
 && rm -rf /var/lib/apt/lists/* \
 && groupadd --gid 10001 aulario \
 && useradd --uid 10001 --gid 10001 --home-dir /srv/aulario --no-create-home --no-log-init aulario \
 && install -d -o aulario -g aulario -m 700 /srv/aulario
# The official Python images omit the standard library's bytecode, and the user below cannot write it.
RUN python3 -m compileall -q -x '/(tests?|site-packages)/' \
        "$(python3 -c 'import sysconfig; print(sysconfig.get_path("stdlib"))')"
COPY --from=build /opt/aulario /opt/aulario
ENV PATH=/opt/aulario/bin:$PATH AULARIO_DIR=/srv/aulario/cluster
USER 10001:10001
WORKDIR /srv/aulario
VOLUME /srv/aulario
EXPOSE 9680
# A server may first have to replay a long log.
HEALTHCHECK --interval=30s --timeout=20s --start-period=5m CMD aulario status --wait 10 || exit 1
# tini reaps the subprocesses of a server that died, and delivers SIGTERM before `aulario up` has a handler for it.
ENTRYPOINT ["tini", "--", "aulario"]
# A published port cannot reach the container's 127.0.0.1.
CMD ["up", "--restart", "--web-listen", "0.0.0.0"]
