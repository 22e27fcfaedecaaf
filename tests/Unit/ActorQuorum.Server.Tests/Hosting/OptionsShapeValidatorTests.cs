using ActorQuorum.Hosting.LiveSettings;
using ActorQuorum.Stores;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;

namespace ActorQuorum.Server.Tests.Hosting;

public sealed class OptionsShapeValidatorTests
{
    [Theory]
    [InlineData("App", "@app.json", "App")]
    [InlineData("App", "", "App")]
    [InlineData("App/Shop", "[{\"Discount\": 30}]", "App:Shop")]
    [InlineData("App/Shop", "{\"Blocked\": \"eve\"}", "App:Shop:Blocked")]
    [InlineData("App/Shop", "{\"Discount\": [30]}", "App:Shop:Discount")]
    [InlineData("App/Shop/Blocked", "[eve,bob]", "App:Shop:Blocked")]
    [InlineData("App/Shop/Branch", "", "App:Shop:Branch")]
    [InlineData("App/Shop/Branch/Branch", "{\"Discount\": 1", "App:Shop:Branch:Branch")]
    [InlineData("App/Shop/Blocked", "", "App:Shop:Blocked")]
    [InlineData("App/Shop/Tenants/a", "", "App:Shop:Tenants:a")]
    [InlineData("App/Shop/Tenants/a/Discount", "5k", "App:Shop:Tenants:a:Discount")]
    [InlineData("App/Shop/Days", "[1, \"2x\"]", "App:Shop:Days:1")]
    [InlineData("App/Shop/Days", "[1, null, \"\"]", null)]
    [InlineData("App/Shop/Tenants", "{\"0\": {\"Discount\": 1}, \"b\": {}}", null)]
    [InlineData("App/Shop/Branch", "{}", null)]
    [InlineData("App/Shop/Blocked", "[]", null)]
    [InlineData("App/Shop", "{\"Blocked\": [], \"Branch\": null, \"Discount\": 1, \"Other\": [1]}", null)]
    [InlineData("App/Other", "text", null)]
    [InlineData("App/Shop/Tenants/", "", null)]
    [InlineData("App/Shop", "{\"Discount\": null}", "App:Shop:Discount")]
    [InlineData("App/Shop/Routes", "{\"Mnoday\": {\"Path\": \"a\", \"Max\": 1}}", "App:Shop:Routes:Mnoday")]
    public void A_setting_that_the_binder_would_skip_is_found(string key, string value, string? misfit)
    {
        foreach (var json in Enum.GetValues<JsonSettings>())
            (Read(key, value, json).Shape.FindMismatch("App:Shop", typeof(Shop))?.Name).ShouldBe(misfit);
    }

    [Fact]
    public void A_later_source_can_correct_a_value_of_the_root()
    {
        var (shape, merged) = Read("Discount", "5k", JsonSettings.AsSections);
        (shape.FindMismatch("", typeof(Shop))?.Name).ShouldBe("Discount");

        merged["Discount"] = "5";

        shape.FindMismatch("", typeof(Shop)).ShouldBeNull();
    }

    [Theory]
    [Trait("Kind", "search")]
    [InlineData(1)]
    public void Each_item_that_the_binder_drops_is_found(int seed)
    {
        var random = new Random(seed);
        var accepted = 0;
        for (var round = 0; round < 1500; round++)
        {
            var isIntact = true;
            var route = DrawRoute();
            var (key, text) = random.Next(3) switch
            {
                0 => ("ByDay", $"{{\"{Draw("Monday", "Mnoday")}\": {route}}}"),
                1 => ("Listed", $"[{route}]"),
                _ => ("Groups", $"[[{route}]]"),
            };
            var (shape, merged) = Read(key, text, JsonSettings.AsSections);
            var bound = merged.Get<Routes>()!;

            var refused = shape.FindMismatch("", typeof(Routes))?.Name
                ?? new DroppedItemDetector(shape, merged).Find("", typeof(Routes), bound, new Routes());

            if (isIntact) refused.ShouldBeNull(text);
            if (refused is not null) continue;
            bound.ByDay.Values.Concat(bound.Listed.Skip(1)).Concat(bound.Groups.SelectMany(group => group)).ShouldHaveSingleItem(text);
            accepted++;

            string DrawRoute()
            {
                var next = random.Next(3) == 0 ? $", {DrawPair("Next", DrawRoute())}" : "";
                return $"{{{DrawPair("Path", "\"a\"")}, {DrawPair("Max", "5")}, {DrawPair("Ports", "[80]")}{next}}}";
            }

            string DrawPair(string name, string value) => $"\"{Draw(name, $"{name}x")}\": {DrawValue(value)}";

            string DrawValue(string right) => Draw(right, "null", "\"\"", "\"5k\"", "[]", "{}", "[1]", "1e99");

            string Draw(string right, params string[] wrong)
            {
                if (random.Next(8) > 0) return right;
                isIntact = false;
                return wrong[random.Next(wrong.Length)];
            }
        }

        accepted.ShouldBeInRange(100, 1400);
    }

    private static (OptionsShapeValidator Shape, IConfiguration Merged) Read(string key, string value, JsonSettings json)
    {
        var settings = new SettingsHistory(json);
        var merged = new ConfigurationBuilder().AddInMemoryCollection(settings.Put(new StoreEntry(key, value, 1, 1, 1))).Build();
        return (new(settings.Current, merged), merged);
    }

    private sealed record Route(string Path, int? Max, List<int> Ports, Route? Next = null);

    private sealed class Routes
    {
        public Dictionary<DayOfWeek, Route> ByDay { get; } = [];

        public List<Route> Listed { get; } = [new("default", 1, [])];

        public Route[][] Groups { get; set; } = [];
    }

    private sealed record Shop(
        int Discount = 0, IList<string>? Blocked = null, Shop? Branch = null, Dictionary<string, Shop>? Tenants = null, int?[]? Days = null,
        Dictionary<DayOfWeek, Route>? Routes = null);
}
