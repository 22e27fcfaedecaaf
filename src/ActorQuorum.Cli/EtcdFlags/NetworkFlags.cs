using ActorQuorum.Configuration.Hocon;

namespace ActorQuorum.Cli.EtcdFlags;

/// <summary>Translates etcd's flags for members, addresses and TLS into ActorQuorum settings, for <c>aq etcd</c>.</summary>
internal sealed class NetworkFlags(FlagSet flags, FlagTranslation translation)
{
    private bool _hasTls;

    public void Translate()
    {
        var name = flags["name"]?.Text ?? EtcdDefaults.Name;
        translation.Set("node.name", name, flags["name"]);
        translation.Set("node.data-dir", flags["data-dir"]?.Text ?? $"{name}.etcd", flags["data-dir"]);
        translation.Set("cluster.id", flags["initial-cluster-token"]?.Text ?? EtcdDefaults.Token, flags["initial-cluster-token"]);
        var client = TranslateClients();
        var members = ReadMembers(name);
        TranslatePeers(members.Values);
        if (!_hasTls) IgnoreAll("all URLs are http", "tls-min-version", "cipher-suites");
        foreach (var (index, (member, peer)) in members.Index())
        {
            translation.Set($"cluster.members.{index}.name", member, flags["initial-cluster"] ?? flags["name"]);
            translation.Set($"cluster.members.{index}.peer", peer.Address, peer.From);
            translation.Set(
                $"cluster.members.{index}.client", member == name ? client.Address : null, member == name ? client.From : peer.From);
        }

        if (flags["initial-cluster-state"] is { Text: not ("new" or "existing") } state)
            throw state.Error($"must be new or existing, but is \"{state.Text}\".");

        // A joining etcd node contacts the other members at their peer addresses. ActorQuorum needs their client addresses instead, which
        // no flag provides, so they are guessed. A member on another host is assumed to use this node's client port. A member on this host
        // is assumed to have the same offset between its client and peer ports as this node.
        translation.JoinAddresses =
        [
            .. from other in members
               where other.Key != name
               let port = other.Value.Host == members[name].Host ? other.Value.Port + client.Port - members[name].Port : client.Port
               where port is > 0 and <= ushort.MaxValue
               select $"{(client.IsTls ? "https://" : "")}{other.Value.Host}:{port}",
        ];
    }

    /// <summary>Translates the flags for serving clients, and returns the advertised client address.</summary>
    private EtcdUrl TranslateClients()
    {
        EtcdUrl[] listen = [.. Urls("listen-client-urls", EtcdDefaults.ClientUrl), .. EtcdUrl.ReadAll(flags["listen-client-http-urls"])];

        // As in etcd, --advertise-client-urls is required unless the listen URLs come from the YAML file. Line 0 means a flag or an
        // environment variable.
        if (flags["listen-client-urls"] is { Origin.Line: 0 } given && flags["advertise-client-urls"] is null)
            throw given.Error("needs --advertise-client-urls, the URL that clients use.");
        var advertised = Urls("advertise-client-urls", EtcdDefaults.ClientUrl);
        translation.Set("server.listen", string.Join(',', listen.Select(url => url.ListenAddress)), listen[0].From);
        if (EtcdUrl.RequireOneScheme([.. listen, .. advertised], "clients"))
        {
            TranslateClientTls(listen[0].From);
        }
        else
        {
            IgnoreAll("the client URLs are http",
                ["cert-file", "key-file", "trusted-ca-file", "client-cert-auth", .. ListTlsRestrictionFlags("client")]);

            // etcd's default is loopback, so an operator who names an http URL on the network has chosen an open port.
            if (Array.Find(listen, url => !url.IsLoopback) is { } open) translation.Set("server.insecure", true, open.From);
        }

        if (EtcdUrl.ReadAll(flags["listen-metrics-urls"]) is [var first, ..] metrics)
        {
            if (metrics.Any(url => url.IsTls)) throw first.From.Reject("these addresses never use TLS. Use http, or the client URL");
            translation.Set("server.monitoring-listen", string.Join(',', metrics.Select(url => url.ListenAddress)), first.From);
        }

        TranslateHosts(listen, advertised);
        return Choose(advertised, "a member has one client address");
    }

    private void TranslateClientTls(FlagValue urls)
    {
        if (flags["cert-file"] is null || flags["key-file"] is null)
            throw urls.Error("is https, which needs --cert-file and --key-file.");
        translation.Copy("cert-file", "server.tls.certificate");
        translation.Copy("key-file", "server.tls.key");
        translation.Copy("trusted-ca-file", "server.tls.authority");
        TranslateTlsRestrictions("client", "server.tls");
        if (flags["client-cert-auth"] is { IsOn: true } check)
        {
            if (flags["trusted-ca-file"] is null)
                throw check.Reject("it needs --trusted-ca-file, because the system trust store is not used");
            translation.Set("server.tls.client-certificates", "required", check);
            translation.Set("server.remote-administration", true, check);
        }
        else if (flags["trusted-ca-file"] is { } authority)
        {
            throw authority.Reject(
                "without --client-cert-auth, etcd requires a client certificate but ignores its name, whereas ActorQuorum always uses the "
                + "name as the user. Add --client-cert-auth");
        }
    }

    /// <summary>
    /// Translates <c>--host-whitelist</c> and <c>--cors</c> into one list of allowed hosts, which always includes the advertised hosts.
    /// Every host is allowed if the given flags all contain <c>*</c>. Without these flags, every host is allowed as in etcd, unless the
    /// node listens only on loopback addresses.
    /// </summary>
    private void TranslateHosts(EtcdUrl[] listen, EtcdUrl[] advertised)
    {
        var limits = new[] { flags["host-whitelist"], flags["cors"] }.OfType<FlagValue>().Where(v => !v.Items.Contains("*")).ToArray();
        var hosts = limits.SelectMany(limit => limit.Items)
            .Select(item => item.Contains("://") && Uri.TryCreate(item, UriKind.Absolute, out var origin)
                ? origin.Host
                : item)
            .Concat(advertised.Select(url => url.Host));
        var isOpen = limits.Length == 0 && ((flags["host-whitelist"] ?? flags["cors"]) is not null || !listen.All(url => url.IsLoopback));
        if (limits.Length == 1) flags.AddNotice($"{limits[0].Source} limits both the host names and the origins of HTTP requests.");
        translation.Set("server.allowed-hosts", isOpen ? "*" : string.Join(',', hosts.Distinct()), limits.FirstOrDefault());
    }

    private OrderedDictionary<string, EtcdUrl> ReadMembers(string name)
    {
        const string OneAddress = "a member has one peer address";
        var own = Urls("initial-advertise-peer-urls", EtcdDefaults.PeerUrl);
        if (flags["initial-cluster"] is not { } cluster) return new() { [name] = Choose(own, OneAddress) };
        var urls = cluster.Items.Select(item => item.Split('=', 2) is [var member, var url]
                ? (Name: member, Url: EtcdUrl.Read(url, cluster))
                : throw cluster.Error($"has \"{item}\", which is not NAME=URL, such as infra1=http://10.0.0.1:2380."))
            .ToLookup(member => member.Name, member => member.Url);
        if (!urls.Contains(name)) throw cluster.Error($"has no member named \"{name}\": add it, or correct --name.");
        if (flags["initial-advertise-peer-urls"] is { } advertised && !own.Any(url => urls[name].Any(u => u.Address == url.Address)))
            flags.Ignore(advertised, $"the other members connect to {urls[name].First().Address}, as in {cluster.Source}");
        return new(urls.Select(member => KeyValuePair.Create(member.Key, Choose([.. member], OneAddress))));
    }

    private void TranslatePeers(IEnumerable<EtcdUrl> members)
    {
        const string Tls = "akka.remote.socket.tls";
        var all = Urls("listen-peer-urls", EtcdDefaults.PeerUrl);
        var listen = Choose(all, "a member listens for peers on one address");
        translation.Set("peers.listen", listen.ListenAddress, listen.From);
        if (!EtcdUrl.RequireOneScheme([.. all, .. members], "peers"))
        {
            IgnoreAll("the peer URLs are http", "peer-cert-file", "peer-key-file", "peer-trusted-ca-file", "peer-client-cert-auth");
            IgnoreAll("the peer URLs are http", ListTlsRestrictionFlags("peer"));
            if (!listen.IsLoopback) translation.Set("peers.insecure", true, listen.From);
            return;
        }

        if (flags["peer-cert-file"] is null || flags["peer-key-file"] is null || flags["peer-trusted-ca-file"] is null)
            throw listen.From.Error("is https, which needs --peer-cert-file, --peer-key-file and --peer-trusted-ca-file.");
        if (flags["peer-client-cert-auth"] is { IsOn: false } off) flags.Ignore(off, "members always check each other's certificates");
        translation.Set($"{Tls}.enabled", "on", listen.From);
        translation.Copy("peer-cert-file", $"{Tls}.certificate.path");
        translation.Copy("peer-key-file", $"{Tls}.certificate.key");
        translation.Copy("peer-trusted-ca-file", $"{Tls}.authority.path");
        TranslateTlsRestrictions("peer", Tls);
    }

    private static string[] ListTlsRestrictionFlags(string side) =>
        [$"{side}-crl-file", $"{side}-cert-allowed-cn", $"{side}-cert-allowed-hostname"];

    /// <summary>
    /// Translates the TLS restrictions for clients or for peers. The minimum version and the cipher suites apply to both.
    /// </summary>
    private void TranslateTlsRestrictions(string side, string section)
    {
        _hasTls = true;
        translation.Copy("tls-min-version", $"{section}.min-version");
        translation.Copy("cipher-suites", $"{section}.cipher-suites");
        translation.Copy($"{side}-crl-file", $"{section}.revocation-list");
        translation.Copy($"{side}-cert-allowed-cn", $"{section}.allowed-common-names");
        translation.Copy($"{side}-cert-allowed-hostname", $"{section}.allowed-hostnames");
    }

    /// <summary>
    /// Chooses the first URL that other machines can reach, or else the first URL. The others are reported as ignored, with
    /// <paramref name="why"/> as the reason.
    /// </summary>
    private EtcdUrl Choose(EtcdUrl[] urls, string why)
    {
        var chosen = urls.FirstOrDefault(url => !url.IsLoopback) ?? urls[0];
        foreach (var url in urls.Where(url => url != chosen)) flags.AddNotice($"ignores {url.Address} in {url.From.Source}: {why}.");
        return chosen;
    }

    private EtcdUrl[] Urls(string flag, string defaultUrl) =>
        EtcdUrl.ReadAll(flags[flag] ?? new(FlagCatalog.Find(flag)!, defaultUrl, new Origin($"etcd's default for --{flag}", 0)));

    private void IgnoreAll(string why, params string[] names)
    {
        foreach (var name in names) flags.Ignore(flags[name], why);
    }
}
