using ActorQuorum.Server.Tests.Clients;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Options;

namespace ActorQuorum.Server.Tests.Hosting;

/// <summary><c>KeepLastValid()</c> rejects the same values with the generated binder as with the one that uses reflection.</summary>
public sealed class GeneratedBinderTests
{
    public static TheoryData<bool, string, string> Mistakes => new()
    {
        { true, "Shop", "30" }, { true, "Shop", "[30]" }, { true, "Shop", """{"Discount":""}""" }, { true, "Shop/Discount", "" },
        { false, "Shop", "30" }, { false, "Shop", "[30]" }, { false, "Shop", """{"Discount":""}""" }, { false, "Shop/Discount", "" },
    };

    [Theory]
    [MemberData(nameof(Mistakes))]
    public async Task A_running_replica_keeps_its_options(bool isGenerated, string key, string value)
    {
        await using var served = await ServedNode.StartAsync();
        await served.Store.PutAsync("settings/Shop", """{"Discount":20}""").InTime();
        await using var app = await StartAsync(served, isGenerated);
        var options = app.Get<IOptionsMonitor<ShopOptions>>();
        var changed = new TaskCompletionSource<ShopOptions>(TaskCreationOptions.RunContinuationsAsynchronously);
        using var listening = options.OnChange(next => changed.TrySetResult(next));

        await served.Store.PutAsync($"settings/{key}", value).InTime();

        (await changed.Task.InTime()).Discount.ShouldBe(20);
        (await app.Get<HealthCheckService>().CheckHealthAsync().InTime()).Status.ShouldBe(HealthStatus.Degraded);
    }

    [Fact]
    public async Task A_new_replica_does_not_start_with_text_in_place_of_the_section()
    {
        await using var served = await ServedNode.StartAsync();
        await served.Store.PutAsync("settings/Shop", "30").InTime();

        (await Should.ThrowAsync<InvalidOperationException>(StartAsync(served, isGenerated: true)))
            .Message.ShouldContain("'settings/Shop' is not a JSON object");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Text_that_the_application_reads_itself_and_empty_strings_are_valid(bool isGenerated)
    {
        await using var served = await ServedNode.StartAsync();
        await served.Store.PutAsync("settings/Banner", "sale").InTime();
        await served.Store.PutAsync("settings/Shop", """{"Discount":20,"Title":"","Regions":"north,south"}""").InTime();

        await using var app = await StartAsync(served, isGenerated);

        app.Get<IOptions<ShopOptions>>().Value.Discount.ShouldBe(20);
    }

    private static Task<WebApplication> StartAsync(ServedNode served, bool isGenerated) => Replica.StartAsync(served.Connection, builder =>
    {
        builder.AddQuorumConfiguration("settings/").Services.AddHealthChecks().AddActorQuorum();
        var options = builder.Services.AddOptions<ShopOptions>()
            .Configure<IConfiguration>((shop, configuration) => shop.Title = configuration["Banner"] ?? "");
        if (isGenerated) GeneratedBinder.Bind(options, "Shop");
        else options.BindConfiguration("Shop");
        options.KeepLastValid();
    });
}
