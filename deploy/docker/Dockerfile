# syntax=docker/dockerfile:1
# Build from the top of the repository:
#   docker build -f deploy/docker/Dockerfile -t conclave .
FROM golang:1.27-bookworm AS build
# An older base image then fetches the toolchain that go.mod names.
ENV GOTOOLCHAIN=auto
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
# By default the binary has the number in the file VERSION.
ARG VERSION=
RUN CGO_ENABLED=0 go build -trimpath -tags nomsgpack \
    -ldflags "-s -w -X main.version=${VERSION}" -o /out/conclave ./cmd/conclave \
 && mkdir -p /out/data /out/root/tmp && chmod 1777 /out/root/tmp

# The image has only the binary, a data folder that belongs to its user, /tmp for commands such as drill, and the root
# certificates by which a node knows login services.
FROM scratch
COPY --from=build /out/root/ /
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/ca-certificates.crt
COPY --from=build /out/conclave /conclave
COPY --from=build --chown=65532:65532 /out/data /data
USER 65532:65532
VOLUME /data
EXPOSE 7400 7500
ENV CONCLAVE_DATA=/data
# At SIGTERM the node hands leadership over before it stops. Give it 20 s or more (docker stop -t 30).
STOPSIGNAL SIGTERM
ENTRYPOINT ["/conclave"]
CMD ["serve"]
