using System.Net;
using ActorQuorum.AspNetCore.Discovery;
using ActorQuorum.Server.Tests.Clients;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.ServiceDiscovery;
using Microsoft.Extensions.ServiceDiscovery.Http;

namespace ActorQuorum.Server.Tests.Hosting;

/// <summary>Which of four fake replicas get the calls of a client that uses service discovery.</summary>
public sealed class ReplicaChoiceTests : IAsyncLifetime, IDisposable
{
    private readonly string[] _urls = [.. Enumerable.Range(0, 4).Select(_ => $"http://{Loopback.FreeAddress()}")];
    private readonly ManualTime _time = new();
    private ServedNode _served = null!;
    private WebApplication _app = null!;
    private HttpMessageInvoker _resolver = null!;
    private HttpClient _http = null!;
    private Func<int, Task<HttpResponseMessage>> _respond = null!;

    public async Task InitializeAsync()
    {
        _served = await ServedNode.StartAsync();
        await _served.Store.PutAsync("services/shop/all", string.Join(' ', _urls)).InTime();
        _app = await Replica.StartAsync(_served.Connection, builder => builder.Services.AddQuorumDiscovery());
        await Eventually.ShouldBeAsync(
            async () => (await _app.Get<ServiceEndpointResolver>().GetEndpointsAsync("http://shop", default)).Endpoints.Count == 4,
            "the replicas are listed");
        _resolver = ReplicaHandler.CreateResolver(_app.Get<IServiceDiscoveryHttpMessageHandlerFactory>());
        _http = new(new ReplicaHandler(new(_resolver), new() { Time = _time }, _app.Services) { InnerHandler = new FakeReplicas(this) });
    }

    public void Dispose()
    {
        _http.Dispose();
        _resolver.Dispose();
    }

    public async Task DisposeAsync()
    {
        await _app.DisposeAsync();
        await _served.DisposeAsync();
    }

    [Theory]
    [InlineData(HttpStatusCode.NotFound)]
    [InlineData(HttpStatusCode.TooManyRequests)]
    [InlineData(HttpStatusCode.ServiceUnavailable)]
    public async Task Status_codes_do_not_change_the_choice(HttpStatusCode status)
    {
        await TimeOutAsync(1);

        (await CountCallsAsync(replica => replica == 0 ? status : HttpStatusCode.OK)).ShouldBe([20, 0, 20, 20]);
    }

    [Theory]
    [InlineData(9, 0)]
    [InlineData(10, 15)]
    public async Task A_failed_connection_or_a_timeout_sets_a_replica_aside_for_ten_seconds(int seconds, int calls)
    {
        await RefuseAsync(0);
        await TimeOutAsync(1);
        _time.Advance(TimeSpan.FromSeconds(seconds));

        (await CountCallsAsync())[..2].ShouldBe([calls, calls]);
    }

    [Fact]
    public async Task Timeouts_set_aside_at_most_half_of_the_replicas()
    {
        await TimeOutAsync(0);
        await TimeOutAsync(1);
        await TimeOutAsync(2);

        (await CountCallsAsync()).ShouldBe([30, 0, 0, 30]);
    }

    [Fact]
    public async Task A_timeout_does_not_count_if_the_replica_has_responded_meanwhile()
    {
        await TimeOutAsync(1, meanwhile: () => CountCallsAsync(count: 4));

        (await CountCallsAsync()).ShouldBe([15, 15, 15, 15]);
    }

    [Fact]
    public async Task If_all_replicas_are_set_aside_all_are_tried()
    {
        await Should.ThrowAsync<HttpRequestException>(RefuseAsync(0, 1, 2, 3));
        List<int> tried = [];
        _respond = replica =>
        {
            tried.Add(replica);
            throw new HttpRequestException(HttpRequestError.ConnectionError);
        };

        await Should.ThrowAsync<HttpRequestException>(CallAsync());

        tried.ShouldBe([0, 1, 2, 3], ignoreOrder: true);
    }

    private async Task CallAsync(CancellationToken cancellationToken = default) =>
        (await _http.GetAsync(new Uri("http://shop"), cancellationToken).InTime()).Dispose();

    private async Task<int[]> CountCallsAsync(Func<int, HttpStatusCode>? status = null, int count = 60)
    {
        var calls = new int[_urls.Length];
        _respond = replica =>
        {
            calls[replica]++;
            return Task.FromResult(new HttpResponseMessage(status?.Invoke(replica) ?? HttpStatusCode.OK));
        };
        for (var i = 0; i < count; i++) await CallAsync();
        return calls;
    }

    private async Task RefuseAsync(params int[] replicas)
    {
        _respond = replica => replicas.Contains(replica)
            ? throw new HttpRequestException(HttpRequestError.ConnectionError)
            : Task.FromResult(new HttpResponseMessage());
        foreach (var _ in _urls) await CallAsync();
    }

    /// <summary>Calls until a request reaches the replica, and cancels that request.</summary>
    private async Task TimeOutAsync(int target, Func<Task>? meanwhile = null)
    {
        using var timeout = new CancellationTokenSource();
        _respond = async replica =>
        {
            if (replica != target) return new();
            if (meanwhile is not null) await meanwhile();
            await timeout.CancelAsync();
            throw new OperationCanceledException();
        };
        await Should.ThrowAsync<OperationCanceledException>(async () =>
        {
            foreach (var _ in _urls) await CallAsync(timeout.Token);
        });
        _time.Advance(TimeSpan.FromTicks(1));
    }

    private sealed class FakeReplicas(ReplicaChoiceTests test) : HttpMessageHandler
    {
        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken) =>
            test._respond(Array.IndexOf(test._urls, request.RequestUri!.GetLeftPart(UriPartial.Authority)));
    }
}
