using ActorQuorum.Client;
using ActorQuorum.Client.Sessions;
using ActorQuorum.Configuration;
using ActorQuorum.Locks;
using ActorQuorum.Stores;
using Google.Protobuf;

namespace ActorQuorum.Server.Tests.Clients;

public sealed class FailureCauseTests
{
    [Fact]
    public async Task A_missing_connection_and_a_missing_quorum_differ()
    {
        await using var fixture = await ServerFixture.OpenAsync();
        fixture.Node.Failure = new QuorumException(QuorumError.NoLeader, "on purpose");
        using var nowhere = new QuorumClient(QuorumClientOptions.Parse($"{Loopback.FreeAddress()};RequestTimeout=300ms"));
        using var group = new Session([new(fixture.Server.Address)]) { TriesOnce = true };
        var leaderless = new QuorumStore(new ClientGateway(group, Eventually.Deadline));

        (await FailAsync(nowhere.Store.GetAsync("a"))).Cause.ShouldBe(FailureCause.CannotConnect);
        using var patient = new QuorumClient(QuorumClientOptions.Parse($"{Loopback.FreeAddress()};RequestTimeout=60s"));
        await using var locks = new QuorumLocks(patient.Store, new() { TimeToLive = TimeSpan.FromSeconds(2) });
        await Eventually.ShouldBeAsync(
            async () => (await FailAsync(locks.AcquireAsync("a"))).Cause == FailureCause.CannotConnect, "a lock that gives up says why");
        (await FailAsync(leaderless.GetAsync("a"))).Cause.ShouldBe(FailureCause.NoQuorum);
    }

    [Fact]
    public async Task A_denial_names_the_user_and_the_key()
    {
        await using var served = await ServedNode.StartAsync();
        await served.AddAliceAsync("own/");
        var store = served.Connect(";User=alice;Password=a").Store;
        var others = StoreRange.StartingWith("other/");
        var waiter = new LockWaiter(ByteString.CopyFromUtf8("other"), ByteString.CopyFromUtf8("other/7"), CreateRevision: 1);

        // The watch that is permitted shares the read of its first revision with one that is not.
        var denied = store.WatchAsync(others).FirstAsync().AsTask();
        var permitted = store.WatchAsync(StoreRange.Of("own/1")).FirstAsync().AsTask();
        (Task Call, string Action)[] calls =
        [
            (store.PutAsync("other/\n", ""), @"write 'other/\x0a'"),
            (store.RangeAsync(others), "read the prefix 'other/'"),
            (store.CompareAndSetAsync("other/1", 0, ""), "do all of this: write 'other/1', read 'other/1'"),
            (store.WatchAsync(others, fromRevision: 1).FirstAsync().AsTask(), "watch the prefix 'other/'"),
            (store.WatchAsync(waiter.WatchQueue(fromRevision: 1), default).FirstAsync().AsTask(), "watch the prefix 'other/'"),
            (denied, "read 'other/'"),
        ];

        foreach (var (call, action) in calls)
        {
            var error = await FailAsync(call);
            (error.Error, error.Cause).ShouldBe((QuorumError.Refused, FailureCause.NotPermitted));
            error.Message.ShouldContain($"the user 'alice' may not {action}.");
        }

        await Eventually.ShouldBeAsync(async () => await store.PutAsync("own/1", "") > 0 && permitted.IsCompleted, "the watch ends");
        (await permitted).Changes.ShouldHaveSingleItem();
        var login = await FailAsync(served.Connect(";User=alice;Password=b").Store.GetAsync("own/1"));
        login.Cause.ShouldBe(FailureCause.NotPermitted);
        login.Message.ShouldContain("the user 'alice'");
    }

    [Theory]
    [InlineData("a:1;User=u;Password=sesame")]
    [InlineData("a:1;User=u;Password=open;sesame=1")]
    [InlineData("a:1;User=u;Password=open;sesame")]
    [InlineData("a:1;User=u;Password=\"sesame")]
    [InlineData("a:1,Password=sesame")]
    [InlineData("https://u:sesame@a:1")]
    [InlineData("a:1;Password=sesame;User=u;RequestTimeout=5")]
    public void No_text_shows_a_password(string connection)
    {
        var texts = new[]
        {
            Describe(() => QuorumClientOptions.Parse(connection)),
            Describe(() => new QuorumClient(QuorumClientOptions.Parse(connection))),
            Describe(() => new QuorumClient(connection)),
            Describe(() => new ServerOptions { Tls = new() { Certificate = "a.pem", Password = "sesame" } }),
        };

        texts.ShouldAllBe(text => !text.Contains("sesame"));

        static string Describe(Func<object> create)
        {
            object? created = null;
            return $"{Record.Exception(() => created = create())} {created}";
        }
    }

    [Theory]
    [InlineData("a:1, b:2;user=shop;password='x;y';request-timeout=500ms")]
    [InlineData("Endpoints=a:1,b:2;User=shop;Password=\"x;y\";RequestTimeout=00:00:00.5;")]
    public void A_connection_string_has_the_options(string connection)
    {
        var options = QuorumClientOptions.Parse(connection);

        options.Endpoints.ShouldBe(["a:1", "b:2"]);
        (options.User, options.Password, options.RequestTimeout.TotalMilliseconds).ShouldBe(("shop", "x;y", 500));
        new QuorumClient("a:1,b:2").Dispose();
    }

    [Theory]
    [InlineData("", "no Endpoints")]
    [InlineData("a:1;Timeout=5s", "unknown setting 'timeout'")]
    [InlineData("a:1;RequestTimeout=5", "invalid RequestTimeout")]
    [InlineData("a:1;Password=x", "no User")]
    public void A_wrong_connection_string_is_explained(string connection, string message) =>
        Should.Throw<ArgumentException>(() => QuorumClientOptions.Parse(connection)).Message.ShouldContain(message);

    private static Task<QuorumException> FailAsync(Task call) => Should.ThrowAsync<QuorumException>(() => call.InTime());
}
