using System.Text.Json;
using System.Text.Json.Serialization;
using ActorQuorum;
using ActorQuorum.Configuration;

namespace OldPrograms;

public sealed partial class JsonTests
{
    [Fact]
    public void Obsolete_properties_do_not_erase_values_from_stored_JSON()
    {
        JsonSerializer.Deserialize("""{"Name":"n1","PeerAddress":"a:1","ClientAddress":"a:2"}""", Generated.Default.MemberContact)
            .ShouldBe(new("n1", "a:1", "a:2"));
        JsonSerializer.Deserialize("""{"MaxPause":"00:00:07"}""", Generated.Default.DiscoveryOptions)!.MaxPause.Seconds.ShouldBe(7);
    }

    [JsonSerializable(typeof(MemberContact))]
    [JsonSerializable(typeof(DiscoveryOptions))]
    private sealed partial class Generated : JsonSerializerContext;
}
