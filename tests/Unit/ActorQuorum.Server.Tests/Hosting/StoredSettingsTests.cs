using ActorQuorum.LiveSettings;
using ActorQuorum.Stores;
using Microsoft.Extensions.DependencyInjection;

namespace ActorQuorum.Server.Tests.Hosting;

public sealed class StoredSettingsTests
{
    private static readonly StoredSettings s_empty = new(JsonSettings.AsSections, PrefixBytes: 0);

    [Fact]
    public void Loading_a_short_setting_allocates_little()
    {
        var puts = CreatePuts(1000);
        s_empty.Apply(CreatePuts(2), _ => { });
        var before = GC.GetAllocatedBytesForCurrentThread();

        var settings = s_empty.Apply(puts, _ => { });

        ((GC.GetAllocatedBytesForCurrentThread() - before) / puts.Length).ShouldBeLessThan(2000);
        settings.ListValues("").Count().ShouldBe(puts.Length);
    }

    [Fact]
    public void One_change_allocates_about_the_same_among_ten_times_as_many_settings()
    {
        MeasureChanges(200);

        MeasureChanges(2000).ShouldBeLessThan(2 * MeasureChanges(200));

        // Each change is followed by the lookup and the listing with which an application binds the changed section.
        static long MeasureChanges(int count)
        {
            var settings = s_empty.Apply(CreatePuts(count, suffix: "/Title"), _ => { });
            var before = GC.GetAllocatedBytesForCurrentThread();
            var found = 0;
            for (var shop = 0; shop < 200; shop++)
            {
                var entry = Entry($"Shop/{shop}/Title", "new");
                settings = settings.Apply([new StoreChange(entry.Key, entry, Previous: null)], _ => { });
                if (settings.TryGet($"Shop:{shop}:Title", out var text) && text == "new")
                    found += settings.ListChildKeys($"Shop:{shop}:").Count();
            }

            var bytes = GC.GetAllocatedBytesForCurrentThread() - before;
            found.ShouldBe(200);
            return bytes;
        }
    }

    [Fact]
    public void A_replica_that_saw_each_change_agrees_with_a_new_replica()
    {
        string[] keys = ["a", "A", "a/b", "a:b", "A/B", "a/b/c", "a/", "a/0", "ab"];
        string[] values = ["", "text", "{}", "[1]", """{"b": 1}""", """{"B": {"c": 2}}"""];
        for (var seed = 0; seed < 50; seed++)
        {
            var random = new Random(seed);
            var json = seed % 2 == 0 ? JsonSettings.AsSections : JsonSettings.AsSectionsAndText;
            var running = new SettingsHistory(json);
            Dictionary<string, StoreEntry> stored = [];
            for (var step = 0; step < 40; step++)
            {
                var key = keys[random.Next(keys.Length)];
                if (random.Next(2) == 0 && stored.Remove(key)) running.Delete(key);
                else running.Put(stored[key] = Entry(key, values[random.Next(values.Length)]));

                var started = new SettingsHistory(json);
                var context = $"seed {seed}, step {step}";
                running.Values.ShouldBe(started.Put([.. stored.Values]), context);
                running.Current.Problem.ShouldBe(started.Current.Problem, context);
                running.Current.IsText("a").ShouldBe(started.Current.IsText("a"), context);
            }
        }
    }

    [Fact]
    public void Deleting_a_key_reveals_what_it_has_hidden_or_overridden()
    {
        var history = new SettingsHistory(JsonSettings.AsSections);
        history.Put(Entry("Shop", """{"Title": "document"}"""), Entry("Shop/Title", "hidden"), Entry("Shop/title", "last"));
        history.Put(Entry("Shop/title", "changed"));
        var earlier = history.Current;
        history.Get("shop:TITLE").ShouldBe("changed");

        history.Delete("Shop/title");
        history.Get("shop:TITLE").ShouldBe("hidden");
        history.Delete("Shop/Title");
        history.Get("shop:TITLE").ShouldBe("document");

        history.Warnings.ShouldHaveSingleItem().ShouldStartWith("'Shop/title' hides 'Shop/Title'");
        earlier.TryGet("Shop:Title", out var text).ShouldBeTrue();
        text.ShouldBe("changed");
    }

    [Fact]
    public void An_empty_key_is_a_folder_only_while_a_key_lies_below_it()
    {
        var history = new SettingsHistory(JsonSettings.AsSections);
        history.Put(Entry("Shop", ""), Entry("Shop/Title", "text"), Entry("Shops", "text"));
        history.Current.IsText("Shop").ShouldBeFalse();

        history.Delete("Shop/Title");

        history.Current.IsText("Shop").ShouldBeTrue();
    }

    [Fact]
    public void A_document_beyond_the_limit_of_all_names_is_expanded_when_another_is_deleted()
    {
        // Each document expands to 10 million characters.
        var wide = $"{{\"{new string('k', 100_000)}\": [{string.Join(',', Enumerable.Range(0, 100))}]}}";
        var history = new SettingsHistory(JsonSettings.AsSections);
        history.Put(Entry("a", wide));
        history.Put(Entry("b", wide));
        history.HasRejectedDocument.ShouldBeTrue();
        history.Put(Entry("other", "text"));
        history.Current.ListValues("b:").Count().ShouldBe(0);

        history.Delete("a");

        history.Current.ListValues("b:").Count().ShouldBe(100);
        history.HasRejectedDocument.ShouldBeFalse();
        history.Warnings.ShouldHaveSingleItem().ShouldContain("too many values");
    }

    private static StoreEntry Entry(string key, string value) => new(key, value, 1, 1, 1);

    private static StoreChange[] CreatePuts(int count, string suffix = "") =>
    [
        .. Enumerable.Range(0, count).Select(shop => Entry($"Shop/{shop}{suffix}", "value"))
            .Select(entry => new StoreChange(entry.Key, entry, Previous: null)),
    ];
}
