# Build from the root of the repository (docs/operate/docker.md):
#
#   docker build -f config/Dockerfile -t actorquorum .

FROM --platform=$BUILDPLATFORM mcr.microsoft.com/dotnet/sdk:11.0-aot AS build
ARG BUILDARCH
ARG TARGETARCH
WORKDIR /source
COPY . .

# The SDK image can link native code only for its own architecture, so a build for another one bundles the .NET runtime instead.
RUN dotnet publish src/ActorQuorum.Cli -c Release -a "$TARGETARCH" -p:Standalone=true -o /out \
    -p:Native="$([ "$TARGETARCH" = "$BUILDARCH" ] && echo true)"

FROM mcr.microsoft.com/dotnet/runtime-deps:11.0
COPY --from=build /out/aq /usr/local/bin/aq
COPY --from=build /out/THIRD-PARTY-NOTICES.txt /usr/share/doc/aq/

# 1654 is the base image's user "app". A new Docker volume gets the owner and mode of the directory that it covers.
RUN install -d -o 1654 -g 1654 -m 700 /var/lib/actorquorum /etc/actorquorum/certs
USER 1654:1654

# The default data directory is data/NAME, so it is inside this volume.
WORKDIR /var/lib/actorquorum
VOLUME /var/lib/actorquorum

# The client port and the peer port.
EXPOSE 2391 7101

# aq reads the node's address from the container's environment variables.
HEALTHCHECK --interval=10s --timeout=10s --start-period=60s CMD ["aq", "health", "--ready"]
ENTRYPOINT ["aq"]
CMD ["run"]
