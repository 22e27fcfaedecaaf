using ActorQuorum.Configuration.Loading;
using ActorQuorum.Configuration.Sources;
using ActorQuorum.Hosting;
using ActorQuorum.Platform;
using Akka.Configuration;
using Microsoft.Extensions.Logging.Abstractions;
using ConfigurationException = ActorQuorum.Configuration.ConfigurationException;

namespace ActorQuorum.Tests.Configuration;

public sealed class AkkaSectionTests : IDisposable
{
    private const string Node = """
        actorquorum {
          node.name = n1
          cluster { id = x, members { n1 { peer = "127.0.0.1:7101", client = "127.0.0.1:2391" } } }
        }

        """;

    private readonly ScratchFolder _directory = ScratchFolder.InTemp();

    public void Dispose() => _directory.Dispose();

    [Fact]
    public void The_akka_section_overrides_the_settings_of_the_node()
    {
        var config = CreateSystemConfig(Load("akka { loglevel = INFO, remote { retry-gate-closed-for = 1s } }"));
        config.GetString("akka.loglevel").ShouldBe("INFO");
        config.GetString("akka.stdout-loglevel").ShouldBe("INFO");
        config.GetTimeSpan("akka.remote.retry-gate-closed-for").ShouldBe(TimeSpan.FromSeconds(1));
        config.GetBoolean("akka.remote.untrusted-mode").ShouldBeTrue();
        (config.GetString("akka.remote.socket.hostname"), config.GetInt("akka.remote.socket.port")).ShouldBe(("127.0.0.1", 7101));
        config.GetByteSize("akka.remote.socket.maximum-frame-size").ShouldBe((8 << 20) + (64 << 10));
    }

    [Fact]
    public void Substitutions_are_resolved_before_Akka_reads_the_section()
    {
        _directory.Write("more.conf", "akka.actor { a = [1], a = ${akka.actor.a} [2] }");
        var config = Load(
            """
            include "more.conf"
            akka { home = /var/${actorquorum.node.name}/x, "System.Version, x.y" = "a \"b\" \\ c", last { b = 1 }, more = true }
            """);
        config.GetString("akka.home").ShouldBe("/var/n1/x");
        config.GetIntList("akka.actor.a").ShouldBe([1, 2]);
        var quoted = config.GetConfig("akka").AsEnumerable().Single(pair => pair.Key == "System.Version, x.y");
        quoted.Value.GetString().ShouldBe("a \"b\" \\ c");
        config.GetInt("akka.last.b").ShouldBe(1);
        config.GetBoolean("akka.more").ShouldBeTrue();
    }

    [Fact]
    public void Without_the_section_the_defaults_apply() => CreateSystemConfig(Load("")).GetString("akka.loglevel").ShouldBe("WARNING");

    [Theory]
    [InlineData("akka = on", "akka must be an object")]
    [InlineData("akka.remot.untrusted-mode = on", "unknown key 'akka.remot'; did you mean 'akka.remote'?")]
    [InlineData("akka.remote.untrusted-mod = on", "unknown key 'akka.remote.untrusted-mod'; did you mean 'akka.remote.untrusted-mode'?")]
    [InlineData("akka.remote.socket.tls.enable = on", "did you mean 'akka.remote.socket.tls.enabled'?")]
    [InlineData("akka.remote = on", "akka.remote must be an object")]
    [InlineData("akka.remote.untrusted-mode { on = true }", "akka.remote.untrusted-mode must be a value, but is an object")]
    public void A_typo_is_reported_with_its_line(string text, string problem)
    {
        var error = Should.Throw<ConfigurationException>(() => Load(text));
        error.Message.ShouldContain(problem);
        error.Line.ShouldBe(Node.Count(c => c == '\n') + 1);
    }

    [Fact]
    public void Keys_of_other_libraries_are_accepted() =>
        Load("akka { persistence { journal.plugin = x }, actor.deployment { /some/path { router = y } } }")
            .GetString("akka.persistence.journal.plugin").ShouldBe("x");

    [Theory]
    [InlineData("akka.remote.untrusted-mode = off", "akka.remote.untrusted-mode must be on")]
    [InlineData("akka.actor.provider = local", "akka.actor.provider must be remote")]
    [InlineData("akka.actor.serializers.json = \"X, Y\"", "akka.actor.serializers.json must be")]
    [InlineData("akka.actor.serialize-messages = on", "akka.actor.serialize-messages must be off")]
    [InlineData("akka.remote.socket.maximum-frame-size = 1MiB", "akka.remote.socket.maximum-frame-size must be at least 8454144 bytes")]
    [InlineData("akka.remote.socket.applied-adapters = [x]", "akka.remote.adapters.x is missing")]
    [InlineData("akka.remote.enabled-transports = [akka.remote.mutual-tls]", "akka.remote.mutual-tls.transport-class is missing")]
    public void A_setting_that_would_break_the_node_is_refused(string text, string problem) =>
        Should.Throw<ConfigurationException>(() => NodeSystem.Create(Options(Load(text)))).Message.ShouldContain(problem);

    private static Config CreateSystemConfig(Config section) => AkkaSettings.Create(Options(section));

    private static NodeSystemOptions Options(Config section) =>
        new() { Address = HostAndPort.Parse("127.0.0.1:7101"), Akka = section, Loggers = NullLoggerFactory.Instance };

    private Config Load(string text)
    {
        var path = _directory.Write("n1.conf", Node + text);
        return AkkaSection.Read(new MergedSettings(new() { Files = [path] }).Resolve(null).Akka, []);
    }
}
