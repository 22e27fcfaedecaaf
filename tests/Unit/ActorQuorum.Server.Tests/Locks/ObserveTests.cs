using ActorQuorum.Etcd;
using ActorQuorum.Server.Etcd.Wire.V3Election;
using Google.Protobuf;

namespace ActorQuorum.Server.Tests.Locks;

public sealed class ObserveTests
{
    private static readonly LeaderRequest s_election = new() { Name = ByteString.CopyFromUtf8("election") };

    [Fact]
    public async Task An_observer_gets_each_value_of_the_leader_at_once()
    {
        await using var fixture = await ServerFixture.OpenAsync();
        await ProclaimAsync(fixture, "first");

        await using var answers = await fixture.Client.OpenAsync("/v3electionpb.Election/Observe", s_election).InTime();

        (await WireClient.ReadAsync(answers, LeaderResponse.Parser)).Kv.Value.ToStringUtf8().ShouldBe("first");
        await ProclaimAsync(fixture, "second");
        (await WireClient.ReadAsync(answers, LeaderResponse.Parser)).Kv.Value.ToStringUtf8().ShouldBe("second");
    }

    [Fact]
    public async Task An_election_can_be_observed_over_json()
    {
        await using var fixture = await ServerFixture.OpenAsync();
        await ProclaimAsync(fixture, "first");
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        using var request = new HttpRequestMessage(HttpMethod.Post, $"http://{fixture.Server.Address}/v3/election/observe")
        {
            Content = new StringContent(s_election.ToString()),
        };

        using var response = await http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead).InTime();

        using var lines = new StreamReader(await response.Content.ReadAsStreamAsync());
        (await lines.ReadLineAsync().InTime())!.ShouldContain(Convert.ToBase64String("first"u8));
        await ProclaimAsync(fixture, "second");
        (await lines.ReadLineAsync().InTime())!.ShouldContain(Convert.ToBase64String("second"u8));
    }

    private static async Task ProclaimAsync(ServerFixture fixture, string value)
    {
        var put = new PutRequest { Key = ByteString.CopyFromUtf8("election/1"), Value = ByteString.CopyFromUtf8(value) };
        (await fixture.Client.CallAsync(ServerFixture.Put, put)).Code.ShouldBe(0);
    }
}
