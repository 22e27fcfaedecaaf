using ActorQuorum.AkkaHosting;
using ActorQuorum.Client;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;

namespace ActorQuorum.Server.Tests.Clients;

/// <summary><c>ConfigureClient</c> cannot send credentials to whichever endpoints a journal has recorded.</summary>
public sealed class JournalLoginTests
{
    [Theory]
    [InlineData("adds a login")]
    [InlineData("adds a certificate")]
    [InlineData("copies the endpoints")]
    [InlineData("takes the first endpoint")]
    [InlineData("checks only one endpoint")]
    public async Task Credentials_for_any_recorded_endpoints_are_rejected(string callback)
    {
        var error = await Should.ThrowAsync<QuorumException>(AddClusterAsync(callback));

        error.Message.ShouldContain("Set Endpoints in ConfigureClient, or name the cluster with JournalClusters.Add");
    }

    [Theory]
    [InlineData("sets the endpoints")]
    [InlineData("throws for other endpoints")]
    [InlineData("omits the login for other endpoints")]
    [InlineData("adds no credentials")]
    public async Task A_callback_that_names_its_endpoints_or_adds_no_credentials_connects(string callback) =>
        (await AddClusterAsync(callback)).ShouldBe(2);

    private static QuorumClientOptions Configure(string callback, QuorumClientOptions options, string known)
    {
        var withLogin = options with { User = "alice", Password = "a" };
        var isKnown = options.Endpoints is [var only] && only == known;
        return callback switch
        {
            "adds a login" => withLogin,
            "adds a certificate" => options with { CertificateFile = "client.pem" },
            "copies the endpoints" => withLogin with { Endpoints = [.. options.Endpoints.Select(endpoint => $"http://{endpoint}")] },
            "takes the first endpoint" => withLogin with { Endpoints = [options.Endpoints[0].Split(',')[0]] },
            "checks only one endpoint" => options.Endpoints[0].Split(',').Contains(known) ? withLogin : options,
            "sets the endpoints" => withLogin with { Endpoints = [known] },
            "throws for other endpoints" => isKnown ? withLogin : throw new InvalidOperationException("unknown endpoints"),
            "omits the login for other endpoints" => isKnown ? withLogin : options,
            _ => options with { PrefersLeader = false },
        };
    }

    /// <summary>Returns the number of the journal's clusters afterwards.</summary>
    private static async Task<int> AddClusterAsync(string callback)
    {
        await using var first = await QuorumNode.StartLocalAsync();
        await using var second = await ServedNode.StartAsync();
        if (callback != "adds no credentials") await second.AddAliceAsync("akka-persistence/");
        var config = ConfigurationFactory.ParseString("akka { loglevel = OFF, stdout-loglevel = OFF }")
            .WithFallback(new QuorumPersistenceOptions().ToConfig());
        var clusters = new JournalClusters { ConfigureClient = (_, options) => Configure(callback, options, second.Address) };
        var system = ActorSystem.Create(
            "bank", ActorSystemSetup.Create(BootstrapSetup.Create().WithConfig(config), new QuorumSetup(first.Store), clusters));
        try
        {
            return (await new JournalAdmin(system).AddClusterAsync("second", second.Address).InTime()).Count;
        }
        finally
        {
            await system.Terminate().InTime();
        }
    }
}
