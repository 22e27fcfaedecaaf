using System.Text;
using System.Text.RegularExpressions;
using ActorQuorum.Server.Tests.Clients;
using ActorQuorum.Stores;
using Microsoft.Extensions.DependencyInjection;

namespace ActorQuorum.Server.Tests.Hosting;

public sealed class JsonSettingTests
{
    private static readonly string[] s_gaps = ["", "", " ", "\r\n\t", "// a \"note\" {\n", "/* [ */"];
    private static readonly string[] s_names = ["a", "A", "b", "c d", "a:b", "", "0", "ü/x", "\\u00fc"];
    private static readonly string[] s_scalars = ["1", "-1.50e3", "true", "false", "null", "\"\"", "\"a\\n\\u00fc\"", "\"{}\""];
    private static readonly Encoding[] s_encodings = [new UTF8Encoding(false), Encoding.UTF8, Encoding.Unicode, Encoding.BigEndianUnicode];

    [Fact]
    public void A_random_document_reads_as_in_appsettings_or_is_refused_by_both()
    {
        for (var seed = 0; seed < 3000; seed++)
        {
            var random = new Random(seed);
            var text = Draw(random, depth: 0);
            if (seed % 3 == 0) text = text.Remove(random.Next(text.Length), 1);
            var old = Regex.IsMatch(text, @"^(?>\s|//.*|/\*(?s:.*?)\*/)*\[") ? "[1]" : "{\"old\": 1}";
            var encoding = s_encodings[random.Next(s_encodings.Length)];
            var history = new SettingsHistory(JsonSettings.AsSections);
            Read(history, old);

            var settings = Read(history, (byte[])[.. encoding.Preamble, .. encoding.GetBytes(text)]);

            var expected = ReadAsFile(text);
            history.HasRejectedDocument.ShouldBe(expected is null, text);
            settings.ShouldBe(expected ?? ReadAsFile(old)!, ignoreOrder: true, text);
        }
    }

    [Theory]
    [InlineData("{\"Discount\": 20", true)]
    [InlineData("\n[\r\n  { \"Discount\" 20 }]", true)]
    [InlineData("[::1]:80", false)]
    [InlineData("{Timestamp:HH:mm} [{Level}] {Message:lj}", false)]
    [InlineData("[{Level:u3}] \"{Message}\"", false)]
    [InlineData("{0:N2}", false)]
    [InlineData("{user: name}", false)]
    [InlineData("{id:int}", false)]
    [InlineData("[0,100)", false)]
    [InlineData("//server/share", false)]
    public void A_new_replica_tells_a_broken_document_from_a_text(string text, bool isBroken)
    {
        var history = new SettingsHistory(JsonSettings.AsSections);

        Read(history, text).ShouldBe([new("s", text)]);
        history.HasRejectedDocument.ShouldBe(isBroken);
    }

    [Theory]
    [InlineData("{user: name}")]
    [InlineData("[eve,bob]")]
    [InlineData("[::1]")]
    [InlineData("\"Discount\": 20}")]
    [InlineData("'{\"Discount\": 20}'")]
    [InlineData("// sale\n{\n  \"Discount\": 20")]
    public void Text_with_a_bracket_replaces_a_document_only_after_the_key_is_deleted(string text)
    {
        var history = new SettingsHistory(JsonSettings.AsSections);
        Read(history, "{\"On\": true}");

        Read(history, text).ShouldBe([new("s:On", "True")]);
        history.HasRejectedDocument.ShouldBeTrue();

        history.Put(new StoreEntry("s", text, 4, 4, 1)).ShouldBe([new("s", text)]);
        history.HasRejectedDocument.ShouldBeFalse();
    }

    [Fact]
    public void A_value_that_is_not_UTF_8_warns()
    {
        var history = new SettingsHistory(JsonSettings.AsSections);
        StoreEntry[] entries = [new("a", Encoding.Latin1.GetBytes("Köln"), 1, 1, 1), new("b", "K\uFFFDln", 2, 2, 1)];

        history.Put(entries);

        history.Warnings.ShouldHaveSingleItem().ShouldStartWith("'a' has bytes that are not valid UTF-8");
    }

    [Theory]
    [InlineData("", 1)]
    [InlineData("@shop.json", 1)]
    [InlineData("null", 1)]
    [InlineData("false", 0)]
    [InlineData("True\n", 0)]
    public void Text_that_replaces_a_document_warns_unless_it_is_a_flag(string text, int count)
    {
        var history = new SettingsHistory(JsonSettings.AsSections);
        history.Put(new StoreEntry("s", "{\"On\": true}", 1, 1, 1));

        history.Put(new StoreEntry("s", text, 1, 2, 2)).ShouldBe([new("s", text)]);

        history.Warnings.Count.ShouldBe(count);
    }

    [Theory]
    [InlineData("{\"On\": true}", "[3]", 1)]
    [InlineData("[1, 2]", "{\"0\": 3}", 1)]
    [InlineData("[1, 2]", "[3]", 0)]
    [InlineData("{\"On\": true}", "{\"0\": 3}", 0)]
    public void A_document_warns_only_if_it_changes_between_object_and_array(string before, string after, int count)
    {
        var history = new SettingsHistory(JsonSettings.AsSections);
        history.Put(new StoreEntry("s", before, 1, 1, 1));

        history.Put(new StoreEntry("s", after, 1, 2, 2)).ShouldBe([new("s:0", "3")]);

        history.Warnings.Count.ShouldBe(count);
    }

    [Fact]
    public void A_valid_value_replaces_one_of_any_type_as_in_a_new_replica()
    {
        string[] documents = ["{\"On\": true}", "{}", "[1, 2]", "[]"];
        string[] scalars = ["false", "0", "null", "off", "\"off\"", "", "//server/share", "/api/(v1"];
        string[] bracketed = ["[::1]:80", "[0,100)", "{Timestamp:HH:mm} [{Level}] {Message:lj}", "https://shop/{id}", "{{Name}}"];
        string[] values = [.. documents, .. scalars, .. bracketed];
        foreach (var json in Enum.GetValues<JsonSettings>())
        {
            foreach (var (old, next) in values.SelectMany(_ => values, (old, next) => (old, next)))
            {
                if (documents.Contains(old) && bracketed.Contains(next)) continue;
                var running = new SettingsHistory(json);
                Read(running, old);

                Read(running, next).ShouldBe(Read(new(json), next), $"{next} over {old}");
                running.HasRejectedDocument.ShouldBeFalse($"{next} over {old}");
            }
        }
    }

    [Theory]
    [InlineData("", false)]
    [InlineData("", true)]
    [InlineData("Left = 7", false)]
    public async Task Kept_options_do_not_begin_with_their_defaults_if_their_key_is_no_document(string text, bool namesSection)
    {
        await using var served = await ServedNode.StartAsync();
        await served.Store.PutAsync("settings/Pair", text);

        var starting = Replica.StartAsync(served.Connection, builder =>
        {
            var options = builder.AddQuorumConfiguration("settings/").Services.AddOptions<SettingsTests.Pair>();
            if (namesSection) options.BindConfiguration("Defaults").BindConfiguration("Pair").KeepLastValid("Pair");
            else options.BindConfiguration("Pair").KeepLastValid();
        });

        (await Should.ThrowAsync<InvalidOperationException>(starting)).Message.ShouldContain("'settings/Pair' is not a JSON object");
    }

    private static List<KeyValuePair<string, string?>> Read(SettingsHistory history, Bytes value) =>
        history.Put(new StoreEntry("s", value, 1, 2, 2));

    private static List<KeyValuePair<string, string?>>? ReadAsFile(string text)
    {
        try
        {
            var file = new FileSettings();
            file.Load(new MemoryStream(Encoding.UTF8.GetBytes($"{{\"s\": {text}\n}}")));
            return file.Values is [{ Key: "s", Value.Length: > 0 }] ? null : file.Values;
        }
        catch (FormatException)
        {
            return null;
        }
    }

    private static string Draw(Random random, int depth)
    {
        var kind = depth > 3 ? 2 : random.Next(depth == 0 ? 2 : 5);
        if (kind > 1) return Any(s_scalars);
        var items = Enumerable.Range(0, random.Next(4)).Select(_ => (kind == 0 ? $"\"{Any(s_names)}\":" : "") + Draw(random, depth + 1));
        var body = string.Join($",{Any(s_gaps)}", items) + Any(["", "", "", ","]);
        return Any(s_gaps) + (kind == 0 ? $"{{{body}}}" : $"[{body}]") + Any(s_gaps);

        string Any(string[] choices) => choices[random.Next(choices.Length)];
    }

    private sealed class FileSettings() : Microsoft.Extensions.Configuration.Json.JsonConfigurationProvider(new())
    {
        public List<KeyValuePair<string, string?>> Values => [.. Data];
    }
}
