using ActorQuorum.Configuration;
using ActorQuorum.Configuration.Loading;
using ActorQuorum.Configuration.Sources;
using Microsoft.Extensions.Configuration;

namespace ActorQuorum.Tests.Settings;

/// <summary>Files, variables and flags, as <c>aq</c> reads them and as a program's IConfiguration holds them.</summary>
public sealed class SourceTests : IDisposable
{
    private const string AppSettings = """
        {
          // Not the node's.
          "Logging": { "LogLevel": { "Default": "Information" } },
          "Akka": { "Actor": { "Provider": "cluster" }, "Remote": { "Socket": { "ConnectionTimeout": "00:00:03" } } },
          /* The node's. */
          "ActorQuorum": {
            "Node": { "Name": "Db-1", "DataDir": "/json" },
            "Cluster:Id": "shop",
            "Cluster": { "Members": { "Db-1": { "Peer": "a:1", "Client": "a:2" }, "Db-2": { "Peer": "b:1", "Client": "b:2" }, } },
            "Election": { "Timeout": "00:00:02", "Constant": {} },
            "Storage": "Memory",
            "Akka": { "LogLevel": "DEBUG" }
          }
        }
        """;

    private readonly ScratchFolder _files = ScratchFolder.InTemp();

    public static TheoryData<string> Readers => ["aq", "root", "section"];

    public void Dispose() => _files.Dispose();

    [Theory]
    [MemberData(nameof(Readers))]
    public void Appsettings_json_is_read_in_the_spelling_of_dotnet(string reader)
    {
        var options = Read(reader, AppSettings);

        (options.Name, options.DataDirectory, options.ClusterName, options.Storage).ShouldBe(("Db-1", "/json", "shop", StorageKind.Memory));
        options.Members.ShouldBe([new("Db-1", "a:1", "a:2"), new("Db-2", "b:1", "b:2")]);
        options.Election.Timeout.ShouldBe(TimeSpan.FromSeconds(2));
        options.Akka.GetString("akka.loglevel").ShouldBe("DEBUG");
        options.Akka.HasPath("akka.actor.provider").ShouldBeFalse();
        if (reader != "section") options.Akka.GetTimeSpan("akka.remote.socket.connection-timeout").ShouldBe(TimeSpan.FromSeconds(3));
        options.Warnings.ShouldBeEmpty();
    }

    [Theory]
    [MemberData(nameof(Readers))]
    public void A_variable_overrides_a_key_that_the_file_spells_differently(string reader)
    {
        var options = Read(reader, AppSettings, "ACTORQUORUM__NODE__DATA_DIR=/variable\r", "ACTORQUORUM__STORAGE__QUOTA=2MiB");
        options.DataDirectory.ShouldBe("/variable");
        options.Log.QuotaBytes.ShouldBe(2 << 20);
    }

    [Theory]
    [InlineData("aq")]
    [InlineData("root")]
    public void A_variable_changes_a_member_of_the_file_and_keeps_its_name(string reader) =>
        Read(reader, AppSettings, "ACTORQUORUM__CLUSTER__MEMBERS__DB_2__PEER=c:1").Members
            .ShouldBe([new("Db-1", "a:1", "a:2"), new("Db-2", "c:1", "b:2")]);

    [Theory]
    [InlineData("aq", "n1", "n2")]
    [InlineData("aq", "N1", "N2")]
    [InlineData("root", "n1", "n2")]
    [InlineData("section", "N1", "N2")]
    public void Variables_alone_are_enough(string reader, string first, string second)
    {
        var options = Read(
            reader, null, $"ACTORQUORUM__NODE__NAME={second}", "ACTORQUORUM__CLUSTER__ID=c", "ACTORQUORUM__CLUSTER__JOIN=a:2,c:2",
            "ACTORQUORUM__CLUSTER__MEMBERS__N1__PEER=https://a:1", "ACTORQUORUM__CLUSTER__MEMBERS__N1__CLIENT=a:2",
            "ACTORQUORUM__CLUSTER__MEMBERS__N2__PEER=b:1", "ACTORQUORUM__CLUSTER__MEMBERS__N2__CLIENT=b:2",
            "ACTORQUORUM__AKKA__REMOTE__SOCKET__TLS__ENABLED=True", "ACTORQUORUM__AKKA__REMOTE__SOCKET__TLS__CERTIFICATE__PATH=n.crt");

        options.Members.ShouldBe([new(first, "a:1", "a:2"), new(second, "b:1", "b:2")]);
        options.JoinAddresses.ShouldBe(["a:2", "c:2"]);
        options.Akka.GetBoolean("akka.remote.socket.tls.enabled").ShouldBeTrue();
        options.Akka.GetString("akka.remote.socket.tls.certificate.path").ShouldBe("n.crt");
    }

    [Theory]
    [InlineData("aq")]
    [InlineData("root")]
    public void Members_can_be_a_list_and_peer_TLS_can_be_at_the_top_level(string reader)
    {
        const string Json = """
            { "akka.remote.socket.tls": { "enabled": true }, "actorquorum": { "node": { "name": "aq-0" }, "cluster": { "id": "c",
              "members": [{ "Name": "aq-0", "Peer": "a:1", "Client": "a:2" }] } } }
            """;
        var options = Read(
            reader, Json, "ACTORQUORUM__CLUSTER__MEMBERS__0__CLIENT=a:3", "ACTORQUORUM__CLUSTER__MEMBERS__AQ_0__PEER=a:4",
            "AKKA__REMOTE__SOCKET__TLS__AUTHORITY__PATH=ca");

        options.Members.ShouldBe([new("aq-0", "a:4", "a:3")]);
        options.Akka.GetBoolean("akka.remote.socket.tls.enabled").ShouldBeTrue();
        options.Akka.GetString("akka.remote.socket.tls.authority.path").ShouldBe("ca");
    }

    [Theory]
    [InlineData("ACTORQUORUM__ELECTION__TIMOUT=1s", "variable ACTORQUORUM__ELECTION__TIMOUT: unknown key", "'election.timeout'")]
    [InlineData("ACTORQUORUM__NODE__DATA_DIR=\"/q\"", "variable ACTORQUORUM__NODE__DATA_DIR: node.data-dir",
        "no quotes in an environment variable")]
    [InlineData("ACTORQUORUM__SERVER__TLS__CERTIFICATE=-----BEGIN X-----\nabc", "variable ACTORQUORUM__SERVER", "not its content")]
    [InlineData("ACTORQUORUM__AKKA__REMOTE__SOCKET__TLS__ENABLE=on", "variable ACTORQUORUM__AKKA", "tls.enabled'")]
    public void An_error_names_the_variable(string variable, string start, string advice)
    {
        var message = Should.Throw<ConfigurationException>(() => Read("aq", AppSettings, variable)).Message;
        message.ShouldStartWith(start);
        message.ShouldContain(advice);
    }

    [Fact]
    public void A_variable_with_single_underscores_causes_a_warning() =>
        Read("aq", AppSettings, "ACTORQUORUM_NODE_DATA_DIR=/x", "ACTORQUORUM_NODE=n1", "ACTORQUORUM_SERVICE_HOST=a").Warnings
            .ShouldHaveSingleItem().ShouldContain("write ACTORQUORUM__NODE__DATA_DIR");

    [Fact]
    public void A_member_keeps_the_spelling_that_released_versions_chose()
    {
        const string Json = """{ "actorquorum": { "cluster": { "id": "c", "members": { "Db": { "peer": "a:1", "client": "a:2" } } } } }""";
        Read("root", Json, "actorquorum__node__name=db", "actorquorum__cluster__members__db__peer=a:3").Members
            .ShouldBe([new("db", "a:3", "a:2")]);
    }

    [Fact]
    public void A_section_with_two_spellings_of_a_key_is_refused() =>
        Should.Throw<ConfigurationException>(() => Read("section", AppSettings, "actorquorum__node__data-dir=/x"))
            .Message.ShouldContain("sets the same key");

    [Fact]
    public void The_effective_settings_have_their_sources_and_no_secrets()
    {
        var file = _files.Write("appsettings.json", AppSettings);
        Setting[] flags =
        [
            Setting.Create("server.tls.certificate", "c.pfx", "flag 1"), Setting.Create("Server:Tls:Password", "hush", "flag 2"),
            Setting.Create("akka.remote.socket.tls.certificate.password", "hush", "flag 3"),
            Setting.Create("metrics.otlp.endpoint", "https://me:hush@otel/v1?key=hush", "flag 4"),
        ];
        var sources = new SettingSources { Files = [file], Layers = [flags] };

        var settings = EffectiveSettings.List(sources, NodeOptionsReader.Load(sources)).ToArray();

        settings.ShouldContain(new EffectiveSetting("actorquorum.node.data-dir", "\"/json\"", $"{file}:7"));
        settings.ShouldContain(new EffectiveSetting("actorquorum.election.heartbeat", "\"50ms\"", "default"));
        settings.ShouldContain(new EffectiveSetting("actorquorum.server.tls.password", "\"(hidden)\"", "flag 2"));
        settings.ShouldContain(new EffectiveSetting("akka.remote.socket.tls.certificate.password", "\"(hidden)\"", "flag 3"));
        settings.ShouldAllBe(setting => !setting.Value.Contains("hush"));
    }

    private NodeOptions Read(string reader, string? json, params string[] lines)
    {
        var variables = lines.Select(line => line.Split('=', 2)).ToDictionary(parts => parts[0], parts => parts[1]);
        string[] files = json is null ? [] : [_files.Write("appsettings.json", json)];
        if (reader == "aq")
        {
            return NodeOptionsReader.Load(
                new SettingSources { Files = files, Layers = [EnvironmentSettings.Read(variables)], VariableNames = [.. variables.Keys] });
        }

        var builder = new ConfigurationBuilder();
        foreach (var file in files) builder.AddJsonFile(file);
        var root = builder.AddInMemoryCollection(variables.ToDictionary(v => v.Key.Replace("__", ":"), v => (string?)v.Value)).Build();
        return NodeOptionsReader.Read(reader == "root" ? root : root.GetSection("ActorQuorum"));
    }
}
